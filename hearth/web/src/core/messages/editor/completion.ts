// Decides when the editor suggests names, in which order, and whether Enter may take the first one.
import { fold } from "../../text/words.ts";
import { sigilPositions } from "./mentions.ts";
import { codeAt, type Range } from "./syntax.ts";

/** A name that is being typed. The range runs from its sigil to the caret. */
export interface Trigger extends Range {
  sigil: string;
  query: string;
}

export const MAX_SUGGESTIONS = 8;

const Rank = { EXACT: 0, PREFIX: 1, WORD: 2, SUBSTRING: 3, NONE: 4 };

export function triggerAt(text: string, caret: number): Trigger | undefined {
  // Japanese input methods type full-width sigils.
  const before = text.slice(0, caret).replace(/[＠＃]/g, fold);
  const emoji = /(?<=^|^\+|[\s(*_~|]|[^ -~]):[\w+-]{2,32}$|(?<!\S):[\p{L}_]{2,32}$/u.exec(before);
  const match = emoji ?? /[@#](?! )[^@#\n\ufffc]{0,32}(?<! )$/.exec(before);
  if (!match || codeAt(text, caret)) return undefined;
  // The added letter lets a bare sigil count.
  if (!emoji && !sigilPositions(`${before}x`).includes(match.index)) return undefined;
  return { sigil: match[0].charAt(0), query: match[0].slice(1), from: match.index, to: caret };
}

function rank(names: string[], query: string): number {
  const folded = names.map(fold);
  if (folded.includes(query)) return Rank.EXACT;
  if (folded.some((name) => name.startsWith(query))) return Rank.PREFIX;
  const matches = folded.filter((name) => name.includes(query));
  if (matches.some((name) => name.split(/[^\p{L}\p{N}]/u).some((word) => word.startsWith(query)))) return Rank.WORD;
  return matches.length ? Rank.SUBSTRING : Rank.NONE;
}

/** Return the best matches. Equal matches are sorted by `priority`, highest first, and then by name. */
export function bestMatches<T>(
  items: T[],
  query: string,
  namesOf: (item: T) => string[],
  priority: (item: T) => number = () => 0,
): T[] {
  const folded = fold(query);
  return items
    .map((item) => ({ item, name: namesOf(item)[0] ?? "", rank: rank(namesOf(item), folded) }))
    .filter((match) => match.rank < Rank.NONE)
    .sort((a, b) => a.rank - b.rank || priority(b.item) - priority(a.item) || a.name.localeCompare(b.name))
    .slice(0, MAX_SUGGESTIONS)
    .map((match) => match.item);
}

/** Return whether the user is clearly typing one of these names, and not ":DD", ":30" or "#1". */
export function isClearMatch({ sigil, query }: Trigger, names: string[]): boolean {
  const quality = rank(names, fold(query));
  const isEmoticon = sigil === ":" && /^(?:-?([a-z])\1*|xd+)$/i.test(query);
  if (isEmoticon) return false;
  if (!/\p{L}/u.test(query)) return quality === Rank.EXACT;
  return quality <= Rank.WORD;
}
