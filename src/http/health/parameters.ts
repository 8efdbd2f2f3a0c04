import type { Context } from 'hono';

/** Returns what is wrong with the names in a query or with its `format`, or null. It repeats nothing of the request. */
export function parameterProblem({ req }: Context, names: readonly string[]): string | null {
  const known = [...names, 'format'];
  const query = Object.entries(req.queries());
  if (query.some(([name]) => !known.includes(name))) return `unknown parameter; known are: ${known.join(', ')}`;
  if (query.some(([, values]) => values!.length > 1)) return 'each parameter may be given only once';
  return ['json', 'text', undefined].includes(req.query('format')) ? null : 'format must be json or text';
}

export function badRequest(context: Context, problem: string): Response {
  return context.text(`${problem}\n`, 400);
}
