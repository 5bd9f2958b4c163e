// The direction of an editor's text. A sent message skips names, code and URLs to find it, but a textarea doesn't.
import { type Doc, masked } from "./document.ts";
import { replaceRanges, scan } from "./syntax.ts";

type Direction = "ltr" | "rtl";

const LETTER = /[\p{L}\u200e\u200f]/u;
const RIGHT_TO_LEFT = /[\u0590-\u08ff\u200f\ufb1d-\ufdff\ufe70-\ufefc]/;
/** Words that are sent as a mention, an emoji or nothing. */
const SKIPPED = /@everyone|@here|^@silent(?!\S)|^\/[a-z]+ |:[\w+-]{2,}:/g;

function directionOf(line: string): Direction | undefined {
  const letter = LETTER.exec(line)?.[0];
  if (!letter) return undefined;
  return RIGHT_TO_LEFT.test(letter) ? "rtl" : "ltr";
}

/**
 * Return the direction to set on a textarea, or undefined if each line can take that of its first letter.
 *
 * A textarea can't set the direction of one line, so a text in both directions gets what suits most of its lines.
 */
export function forcedDirection(doc: Doc): Direction | undefined {
  if (!RIGHT_TO_LEFT.test(doc.text)) return undefined;
  const text = masked(doc);
  const isolated = scan(text).filter(({ kind }) => kind !== "open");
  const prose = replaceRanges(text, isolated, ({ from, to }) => text.slice(from, to).replace(/[^\n]/g, ""));
  const sent = prose.replace(SKIPPED, "").split("\n").map(directionOf);
  const native = doc.text.split("\n").map(directionOf);
  const misplaced = sent.filter((direction, line) => direction && direction !== native[line]);
  const opposed = sent.filter((direction) => direction && direction !== misplaced[0]);
  return opposed.length <= misplaced.length ? misplaced[0] : undefined;
}
