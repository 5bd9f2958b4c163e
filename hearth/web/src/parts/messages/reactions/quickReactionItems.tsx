// One-tap reactions as menu items.
import type { Channel, Emoji, Message } from "../../../core/api/types.ts";
import { messages } from "../../../i18n/messages.ts";
import { frequentReactions } from "../../../store/messages/reactions/frequent.ts";
import { Icon } from "../../../ui/Icon.tsx";
import type { MenuItem } from "../../../ui/Menu.tsx";
import { hasReacted, QuickEmoji, reactionLabel } from "./quickReactions.tsx";

const MENU_REACTIONS = 5;

/** Return the row of reactions at the top of a message's menu. */
export function quickReactionItems(
  message: Message,
  channel: Channel,
  toggle: (emoji: Emoji) => void,
  pick: () => void,
): MenuItem[] {
  const frequent = frequentReactions(channel, MENU_REACTIONS).map((emoji) => ({
    tile: true,
    text: reactionLabel(emoji),
    sign: <QuickEmoji emoji={emoji} />,
    checked: hasReacted(message, emoji),
    run: () => toggle(emoji),
  }));
  return [...frequent, { tile: true, text: messages.react, sign: <Icon name="react" size={22} />, run: pick }];
}
