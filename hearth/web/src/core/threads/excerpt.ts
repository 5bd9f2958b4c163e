// Cuts a text down to the part that shows why a search found it.

export type Piece = [text: string, isHit: boolean];

/** Characters before the first hit. With more, a phone's two lines could end before it. */
const CONTEXT_LENGTH = 24;
/** More pieces than this are out of view. */
const MAX_PIECES = 20;

/** Return a marked text from shortly before its first hit, or undefined if it has none. */
export function fromFirstHit(pieces: Piece[]): Piece[] | undefined {
  const first = pieces.findIndex(([, isHit]) => isHit);
  if (first < 0) return undefined;
  const rest = pieces.slice(first, first + MAX_PIECES);
  const before = Array.from(pieces[first - 1]?.[0] ?? "");
  if (before.length <= CONTEXT_LENGTH) return [[before.join(""), false], ...rest];
  // The first word may have lost its beginning. Chinese and Japanese have no spaces to cut at.
  const context = before
    .slice(-CONTEXT_LENGTH)
    .join("")
    .replace(/^\S*\s+/, "");
  return [[`…${context}`, false], ...rest];
}
