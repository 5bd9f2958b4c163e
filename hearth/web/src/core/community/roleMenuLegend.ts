// The list under a role menu's text, which says what each reaction gives.
import type { Emoji, Id, Message } from "../api/types.ts";

/** A line that only pairs an emoji with a role. */
const PAIR = /^(?:<a?:\w+:\d+>|(?:\p{Extended_Pictographic}|\p{Regional_Indicator}|[#*\d]\ufe0f?\u20e3)[^\s\p{L}]*) <@&\d+>$/u;

function emojiText({ id, name, animated }: Emoji): string {
  return id ? `<${animated ? "a" : ""}:${name ?? "_"}:${id}>` : (name ?? "");
}

/** Return a message's text with its menu's legend. That replaces any copy in the text, which may be outdated. */
export function withLegend(text: string, options: Message["reaction_roles"]): string {
  if (!options) return text;
  const kept = text.split("\n").filter((line) => !PAIR.test(line.trim()));
  const legend = options.map(({ emoji, role_id }) => `${emojiText(emoji)} <@&${role_id}>`);
  return `${kept.join("\n").trimEnd()}\n\n${legend.join("\n")}`.trim();
}

/** Return the role that a reaction to a message gives, if any. */
export function roleOfReaction({ reaction_roles }: Message, emoji: Emoji): Id | undefined {
  return reaction_roles?.find((one) => (one.emoji.id ?? one.emoji.name) === (emoji.id ?? emoji.name))?.role_id;
}
