/** Lets the other measurements each run up to their next call of it, and then returns. */
export type HandOver = () => Promise<void>;

/**
 * Runs measurements one at a time, in the given order. One that hands over between its runs takes turns with the others.
 * The speed of a shared machine can halve within minutes, so only runs that are close in time can be compared.
 */
export function takingTurns<Result>(
  measurements: readonly ((handOver: HandOver) => Promise<Result>)[],
): Promise<Result[]> {
  const waiting: (() => void)[] = [];
  const ownTurn = (): Promise<void> => new Promise((resume) => waiting.push(resume));
  const resumeNext = (): void => waiting.shift()?.();
  const handOver = (): Promise<void> => {
    const turn = ownTurn();
    resumeNext();
    return turn;
  };
  const results = measurements.map((measure) => ownTurn().then(() => measure(handOver).finally(resumeNext)));
  resumeNext();
  return Promise.all(results);
}
