/** The memory into which the records of a response are read, with space around them for the rest of the response. */
import type { ApiHost } from './host.ts';
import type { Request, ResponsePiece } from './request.ts';

/** Space in front of the records for the beginning of the response. */
export const HEADROOM = 512;
/** Space behind the records for the end of the response. */
export const TAILROOM = 64;

/** Returns an empty piece with space for so many bytes of records. */
export function takePiece(bytes: number, host: ApiHost): ResponsePiece {
  const piece = host.responses.take(HEADROOM + bytes + TAILROOM);
  piece.start = HEADROOM;
  piece.end = HEADROOM;
  return piece;
}

/**
 * Copies the part of the response that precedes each piece of records into the space left in front of the piece, and
 * the rest of the response behind the last one. A response with one partition is thus one contiguous range, sent in one
 * write.
 */
export function interleaveRecords(request: Request, splices: readonly number[], host: ApiHost): void {
  const { pieces, response } = request;
  if (pieces.length === 0) return;
  const records = pieces.splice(0);
  let from = 0;
  for (let index = 0; index < records.length; index++) {
    const piece = records[index]!;
    const splice = splices[index]!;
    // Many partitions without records can make this part longer than the space. It becomes a piece of its own.
    if (splice - from > piece.start) pieces.push(pieceOf(response.bytes, from, splice, host));
    else prepend(piece, response.bytes, from, splice);
    pieces.push(piece);
    from = splice;
  }
  const last = records[records.length - 1]!;
  const end = response.position;
  if (last.range !== null || end - from > last.bytes.length - last.end) {
    pieces.push(pieceOf(response.bytes, from, end, host));
  } else {
    for (let at = from; at < end; at++) last.bytes[last.end++] = response.bytes[at]!;
  }
  // The pieces now contain all of the response.
  response.position = 0;
}

function pieceOf(bytes: Uint8Array, from: number, to: number, host: ApiHost): ResponsePiece {
  const piece = host.responses.take(to - from);
  piece.bytes.set(bytes.subarray(from, to), 0);
  piece.end = to - from;
  return piece;
}

function prepend(piece: ResponsePiece, bytes: Uint8Array, from: number, to: number): void {
  piece.start -= to - from;
  for (let index = 0; index < to - from; index++) piece.bytes[piece.start + index] = bytes[from + index]!;
}
