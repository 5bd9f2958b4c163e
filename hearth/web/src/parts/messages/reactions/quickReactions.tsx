// One-tap reactions, for the toolbar and the menu of a message.
import type { JSX } from "solid-js";
import { emojiUrl } from "../../../core/api/cdn.ts";
import type { Emoji, Message } from "../../../core/api/types.ts";
import { messages } from "../../../i18n/messages.ts";
import styles from "./quickReactions.module.css";

export function hasReacted(message: Message, { id, name }: Emoji): boolean {
  return message.reactions?.some(({ me, emoji }) => me && (id ? emoji.id === id : emoji.name === name)) ?? false;
}

export const reactionLabel = (emoji: Emoji): string => messages.reactWith({ emoji: emoji.name ?? "" });

export function QuickEmoji(props: { emoji: Emoji }): JSX.Element {
  return (
    <span class={styles.emoji}>{props.emoji.id ? <img src={emojiUrl(props.emoji)} alt="" /> : props.emoji.name}</span>
  );
}
