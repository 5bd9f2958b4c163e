// Emoji that a person typed by name, such as ":tada:".
import { Marks } from "../markup/marks.ts";
import type { Emoji } from "../../api/types.ts";

/** Return how a message contains a community's own emoji. */
export function emojiTag(emoji: Emoji): string {
  return `<${emoji.animated ? "a" : ""}:${emoji.name}:${emoji.id}>`;
}

const NAME = /:([\w+-]{1,64}):/y;
/** Text whose colons belong to something else: emoji tags, and links up to the next space. */
const OTHER = /<a?:\w{1,32}:\d{1,20}>|https?:\/\/[^\s<]+/y;

/** Return whether a text may name an emoji. */
export function hasNames(text: string): boolean {
  return /:[\w+-]{1,64}:/.test(text);
}

/** Replace names by what `find` gives for them. Code, links, unknown names and names behind `notAfter` stay. */
export function namesToEmoji(text: string, find: (name: string) => string | undefined, notAfter = /\d/): string {
  const marks = new Marks(text);
  let out = "";
  let at = 0;
  const keep = (end: number) => {
    out += text.slice(at, end);
    at = end;
  };
  while (at < text.length) {
    const char = text[at];
    if (char === "\\") keep(at + 2);
    else if (char === "`") keep(marks.code(at)?.end ?? at + 1);
    else if (char === "<" || char === "h") {
      OTHER.lastIndex = at;
      keep(at + (OTHER.exec(text)?.[0].length ?? 1));
    } else if (char === ":") {
      NAME.lastIndex = at;
      const name = NAME.exec(text);
      // "1:100:2" is a ratio.
      const found = name && !notAfter.test(out.at(-1) ?? "") ? find(name[1] as string) : undefined;
      if (name && found) {
        out += found;
        at += name[0].length;
      } else keep(at + 1);
    } else keep(at + 1);
  }
  return out;
}
