// The confirmation before a moderator removes many reactions at once.
import { clearReactions } from "../../../actions/messages/lists.ts";
import type { Emoji, Message } from "../../../core/api/types.ts";
import { reactions } from "../../../i18n/reactions.ts";
import { confirm } from "../../shell/dialogs.ts";

export const emojiName = ({ id, name }: Emoji): string => (id ? `:${name ?? ""}:` : (name ?? ""));

/** Ask before removing one emoji's reactions, or all of them. */
export function askToClearReactions(message: Message, emoji?: Emoji): void {
  const { allTitle, emojiTitle, text, action } = reactions.remove;
  const title = emoji ? emojiTitle({ emoji: emojiName(emoji) }) : allTitle;
  confirm({ title, text, action, run: () => clearReactions(message, emoji) });
}
