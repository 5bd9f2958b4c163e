// How the editor displays tags.
import { untrack } from "solid-js";
import { EMOJI_PLACEHOLDER, fromWire, toPlain } from "../../../core/messages/editor/document.ts";
import { parse } from "../../../core/messages/markup/markdown.ts";
import type { Id } from "../../../core/api/types.ts";
import { guilds } from "../../../store/guilds/guilds.ts";
import { nameOf } from "../markup/plainText.ts";

/** Return the text that stands for a tag. Emoji of unknown communities may have no image, so they show their name. */
export function labelOf(wire: string, guildId: Id | undefined): string {
  const [node] = parse(wire);
  if (node?.type === "command") return `/${node.name}`;
  // A relative time that ticked would move the caret.
  if (node?.type === "time") return untrack(() => nameOf(node, guildId));
  if (node?.type !== "emoji") return node ? nameOf(node, guildId) : wire;
  const isKnown = Object.values(guilds).some((guild) => guild.emojis.some((emoji) => emoji.id === node.id));
  return isKnown ? EMOJI_PLACEHOLDER : `:${node.name}:`;
}

/** Return wire text with names in place of its tags. Markdown stays. */
export function withNames(text: string, guildId: Id | undefined): string {
  return toPlain(fromWire(text, (wire) => labelOf(wire, guildId)));
}
