// One-tap reactions, for the toolbar and the menu of a message.
import type { JSX } from "solid-js";
import { emojiUrl } from "../../../core/api/cdn.ts";
import type { Channel, Emoji, Message } from "../../../core/api/types.ts";
import { messages } from "../../../i18n/messages.ts";
import { frequentReactions } from "../../../store/messages/reactions/frequent.ts";
import { Icon } from "../../../ui/Icon.tsx";
import type { MenuItem } from "../../../ui/Menu.tsx";
import styles from "./quickReactions.module.css";

const MENU_REACTIONS = 5;

export function hasReacted(message: Message, { id, name }: Emoji): boolean {
  return message.reactions?.some(({ me, emoji }) => me && (id ? emoji.id === id : emoji.name === name)) ?? false;
}

export const reactionLabel = (emoji: Emoji): string => messages.reactWith({ emoji: emoji.name ?? "" });

export function QuickEmoji(props: { emoji: Emoji }): JSX.Element {
  return (
    <span class={styles.emoji}>{props.emoji.id ? <img src={emojiUrl(props.emoji)} alt="" /> : props.emoji.name}</span>
  );
}

/** Return the row of reactions at the top of a message's menu. */
export function quickReactionItems(message: Message, channel: Channel, toggle: (emoji: Emoji) => void, pick: () => void): MenuItem[] {
  const frequent = frequentReactions(channel, MENU_REACTIONS).map((emoji) => ({
    tile: true,
    text: reactionLabel(emoji),
    sign: <QuickEmoji emoji={emoji} />,
    checked: hasReacted(message, emoji),
    run: () => toggle(emoji),
  }));
  return [...frequent, { tile: true, text: messages.react, sign: <Icon name="react" size={22} />, run: pick }];
}
