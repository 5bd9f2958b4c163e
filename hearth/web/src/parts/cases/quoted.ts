// Messages as moderators read them: plain text, which hides nothing behind spoilers or masked links.
import { parseInline } from "../../core/markdown.ts";
import type { Id } from "../../core/types.ts";
import { guilds } from "../../store/guilds.ts";
import { users } from "../../store/users.ts";
import { plainText } from "../plainText.ts";

/** Return a text as it was written, but with names for its mentions and emoji, and dates for its timestamps. */
export function withNames(text: string, guildId: Id | undefined): string {
  return text.replace(/<(?:[@#/]|[at]?:|id:)[^<>\n]{1,220}>/g, (tag) => {
    const [node, ...rest] = parseInline(tag);
    if (!node || rest.length || node.type === "text") return tag;
    // An operator outside the community has no names, and can look up an ID in the console.
    const unnamed = /^<[@#]/.test(tag) && "id" in node && !guilds[guildId ?? ""] && !users[node.id];
    return unnamed ? tag : plainText(tag, guildId);
  });
}
