// Texts about the people who reacted to a message.
import { texts } from "./index.ts";

export const reactions = texts("reactions", {
  notSent: "A reaction that you changed offline wasn't saved. {reason}",
  title: "Reactions",
  by: "{names} reacted with {emoji}",
  you: "You",
  others: { one: "{count} other", other: "{count} others" },
  loading: "Loading…",
  none: "No reactions with this emoji.",
  more: "Show more",
  remove: {
    user: "Remove {name}'s reaction",
    emoji: "Remove all {emoji}",
    emojiTitle: "Remove all {emoji} reactions?",
    allTitle: "Remove all reactions?",
    text: "They'll be removed from this message for everyone. You can't undo this.",
    action: "Remove",
  },
  with: { one: "{emoji}, {count} person", other: "{emoji}, {count} people" },
});
