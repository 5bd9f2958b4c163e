// Texts for selecting several messages.
import { texts } from "./index.ts";

export const selection = texts("selection", {
  label: "Selected messages",
  count: { one: "{count} selected", other: "{count} selected" },
  cancel: "Cancel selection",
  limit: "You've reached the limit for selected messages ({count}).",
  notForwarded: "Polls and system messages can't be forwarded, so they were left out.",
  notMoved: "System messages can't be moved, so they were left out.",
  remove: {
    title: { one: "Delete {count} message?", other: "Delete {count} messages?" },
    own: "Deleted messages disappear for everyone. You have a few seconds to undo this.",
    kept: "Deleted messages disappear for everyone. You can restore other people's messages for a limited time in Community settings → Recovery.",
    skipped: "Messages that you can't delete will stay ({count}).",
    done: { one: "{count} message is deleted.", other: "{count} messages are deleted." },
  },
});
