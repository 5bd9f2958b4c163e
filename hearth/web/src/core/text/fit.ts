// How well a name matches what somebody types to find it.
import { fold } from "./words.ts";

/** Return 0 for no match. A higher number is a better match: all, beginning, beginning of a word, part, letters in order. */
export function fit(name: string, query: string): number {
  // A lone accent would fold to nothing, and match every name.
  const folded = fold(query).trim();
  if (!folded) return literalFit(name, query.trim());
  // "game night" is all of "🎲┃game-night".
  const text = fold(name);
  const words = folded.replace(/[\s_-]+/g, " ").trim();
  return Math.max(literalFit(text, folded), words ? literalFit(text.replace(/[^\p{L}\p{M}\p{N}]+/gu, " ").trim(), words) : 0);
}

function literalFit(text: string, wanted: string): number {
  if (!wanted) return 1;
  if (text === wanted) return 5;
  if (text.startsWith(wanted)) return 4;
  for (let at = text.indexOf(wanted); at >= 0; at = text.indexOf(wanted, at + 1)) {
    if (/[\s_-]/.test(text[at - 1] as string)) return 3;
  }
  if (text.includes(wanted)) return 2;
  const letters = [...wanted];
  let found = 0;
  for (const letter of text) if (letter === letters[found]) found += 1;
  return found === letters.length ? 1 : 0;
}
