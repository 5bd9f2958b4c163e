// Finds the character whose prefix and suffix surround a message, as Tupperbox and PluralKit do.
import type { OwnCharacter } from "../api/types.ts";

export type Tag = OwnCharacter["tags"][number];

/** Mentions, custom emoji and times. The box shows them without their brackets, so those are no prefix or suffix. */
const TOKEN = /<(?:[@#]|a?:|t:)[^\s<>]+>/g;

/** The text before a prefix. */
const START = /^\s*(?:@silent\s+)?/;

export const escapePrefix = (source: string): string => source.replace(START, "$&\\");

/** Case doesn't count, because phones capitalize the first letter. */
const isSame = (typed: string, wanted: string) => typed.length === wanted.length && typed.toLowerCase() === wanted.toLowerCase();

/** Return the text between a tag's two parts. */
function strip(text: string, { prefix, suffix }: Tag): string | undefined {
  // A file needs no text, and then the space after the prefix is gone.
  if (isSame(text, (prefix + suffix).trim())) return "";
  const [start, end] = [prefix.trimStart(), suffix.trimEnd()];
  const to = text.length - end.length;
  if (to < start.length || !isSame(text.slice(0, start.length), start) || !isSame(text.slice(to), end)) return undefined;
  const cutsToken = [...text.matchAll(TOKEN)].some(({ index, 0: token }) =>
    [start.length, to].some((cut) => cut > index && cut < index + token.length),
  );
  return cutsToken ? undefined : text.slice(start.length, to).trim();
}

/** Return the character with the longest matching tag, and the text without it. After a backslash, the tag is text. */
export function matchPrefix<T extends { tags: Tag[] }>(source: string, characters: T[]): { character?: T; text: string } {
  const find = (text: string) => {
    let best: { character: T; text: string; score: number } | undefined;
    for (const character of characters) {
      for (const tag of character.tags) {
        const rest = text ? strip(text, tag) : undefined;
        const hasSameCase = text.startsWith(tag.prefix.trim()) && text.endsWith(tag.suffix.trim());
        const score = 2 * (tag.prefix + tag.suffix).length + Number(hasSameCase);
        if (rest !== undefined && score > (best?.score ?? 0)) best = { character, text: rest, score };
      }
    }
    return best;
  };
  const start = START.exec(source)?.[0] ?? "";
  const text = source.slice(start.length).trim();
  if (text.startsWith("\\") && find(text.slice(1))) return { text: start + text.slice(1) };
  const found = find(text);
  return found ? { character: found.character, text: start + found.text } : { text: source };
}
