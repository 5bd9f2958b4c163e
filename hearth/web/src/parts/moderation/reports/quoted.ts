// Messages as moderators read them: plain text, which hides nothing behind spoilers or masked links.
import { loadQuotedUsers } from "../../../actions/messages/markup/quotedUsers.ts";
import { parseInline } from "../../../core/messages/markup/markdown.ts";
import type { Id } from "../../../core/api/types.ts";
import { plainText } from "../../messages/markup/plainText.ts";

type Named = { id: Id | null; name: string };

/**
 * Return a text as it was written, but with names for its mentions and emoji, and dates for its timestamps.
 * `known` names channels for an operator outside the community. Unknown users are loaded.
 */
export function withNames(text: string, guildId: Id | undefined, known: Named[] = []): string {
  void loadQuotedUsers(text);
  return text.replace(/<(?:[@#/]|[at]?:|id:)[^<>\n]{1,220}>/g, (tag) => {
    const [node, ...rest] = parseInline(tag);
    if (!node || rest.length || node.type === "text") return tag;
    const name = node.type === "channel" && known.find(({ id }) => id === node.id)?.name;
    return name ? `#${name}` : plainText(tag, guildId);
  });
}
