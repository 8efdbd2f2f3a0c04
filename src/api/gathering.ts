import type { ByteReader } from '../base/bytes.ts';
import { RESPONSE_TOO_LARGE, type ApiHost } from './host.ts';
import type { Request } from './request.ts';

/**
 * Completes a response when all its parts are there. Parts may come later, from the disk or from owners of partitions.
 *
 *     const gathering = new Gathering(request, host, () => write the response);
 *     gathering.beginEach(elements, (element) => {
 *       gathering.begin(); … ; gathering.end() when the part is there
 *     });
 */
export class Gathering {
  readonly #request: Request;
  readonly #host: ApiHost;
  readonly #write: () => void;
  /**
   * Number of parts that are not there yet, plus one until all parts have begun. Without that one, the first part could
   * complete the response.
   */
  #missing = 1;
  #isTooLarge = false;
  #hasSeveralParts = false;

  constructor(request: Request, host: ApiHost, write: () => void) {
    this.#request = request;
    this.#host = host;
    this.#write = write;
    request.parts++;
  }

  /**
   * Calls `visit` for each element, in several turns if there are many. `visit` must call `begin()` if the part of the
   * element comes later, and `end()` when it is there.
   */
  beginEach<Element>(elements: readonly Element[], visit: (element: Element) => void): void {
    this.#hasSeveralParts = elements.length > 1;
    this.#host.inSteps(this.#request, this.#steps(elements, visit));
  }

  *#steps<Element>(elements: readonly Element[], visit: (element: Element) => void): Generator<void, void> {
    for (let at = 0; at < elements.length && !this.#request.isAbandoned && !this.#isTooLarge; at++) {
      if ((at > 0 && at % ELEMENTS_A_STEP === 0) || this.#host.codecs.isShareUsed) yield;
      visit(elements[at]!);
    }
    this.end();
  }

  begin(): void {
    this.#missing++;
    this.#request.parts++;
  }

  /**
   * Counts a part of this encoded size, before it is decoded. Returns false if the response has become too large. No
   * further part begins then, and the request is refused.
   */
  hasSpaceFor(bytes: number): boolean {
    this.#isTooLarge ||= !this.#host.holdResponse(this.#request, DECODED_FACTOR * bytes, this.#hasSeveralParts);
    return !this.#isTooLarge;
  }

  end(): void {
    const request = this.#request;
    request.parts--;
    if (--this.#missing > 0) return;
    // The connection may have closed before the last part came.
    if (request.isAbandoned) return this.#host.returned(request);
    if (this.#isTooLarge) return this.#host.closeConnection(request, RESPONSE_TOO_LARGE);
    this.#write();
    this.#host.complete(request);
  }
}

/**
 * Asks other threads for the parts of a gathered response, if a short call can have a long answer. Parts with the
 * same question share one call, so repeating a name multiplies neither work nor objects.
 */
export class SharedParts<Part> {
  readonly #gathering: Gathering;
  readonly #byQuestion = new Map<string | number, SharedPart<Part>>();

  constructor(gathering: Gathering) {
    this.#gathering = gathering;
  }

  /**
   * @param question equal for parts that are equal; null if this one is like no other
   * @param ask makes the call. It passes on the encoded size of the answer, and a function that decodes it.
   * @param take gets the part, unless the whole response is too large
   */
  begin(
    question: string | number | null,
    ask: (answered: (bytes: number, decode: () => Part) => void) => void,
    take: (part: Part) => void,
  ): void {
    const gathering = this.#gathering;
    const known = question === null ? undefined : this.#byQuestion.get(question);
    if (known !== undefined) {
      if (known.answer === null) known.takers.push(take);
      else if (gathering.hasSpaceFor(known.answer.bytes)) take(known.answer.part);
      return;
    }
    const shared: SharedPart<Part> = { takers: [take], answer: null };
    if (question !== null) this.#byQuestion.set(question, shared);
    gathering.begin();
    ask((bytes, decode) => {
      if (gathering.hasSpaceFor(bytes * shared.takers.length)) {
        const part = decode();
        shared.answer = { bytes, part };
        for (const taker of shared.takers.splice(0)) taker(part);
      }
      gathering.end();
    });
  }
}

interface SharedPart<Part> {
  readonly takers: ((part: Part) => void)[];
  answer: { readonly bytes: number; readonly part: Part } | null;
}

/**
 * Keeps the request until the answer to a call has come, and passes the answer on. If the connection has closed by
 * then, the request is recycled and `answered` is not called.
 */
export function awaited<Answer = ByteReader | null>(
  request: Request,
  host: ApiHost,
  answered: (response: Answer) => void,
): (response: Answer) => void {
  request.parts++;
  return (response) => {
    request.parts--;
    if (request.isAbandoned) host.returned(request);
    else answered(response);
  };
}

/** The slowest elements, lookups of offsets by timestamp, take about 25 µs each unless they decompress a batch. */
const ELEMENTS_A_STEP = 128;
/** A decoded answer takes about this many times its encoded size. */
export const DECODED_FACTOR = 4;
