// Texts for going through the unread conversations one by one.
import { texts } from "./index.ts";

export const catchUp = texts("catchUp", {
  title: "Catch up",
  remaining: { one: "{count} left", other: "{count} left" },
  open: "Open conversation",
  skip: "Keep unread",
  read: "Mark as read",
  readToHere: "Mark read to here",
  undo: "Undo",
  keyHint: "Space scrolls down, then marks as read. Start typing to reply.",
  swipeHint: "Swipe left to mark as read, or right to keep unread.",
  result: {
    read: "{name} is marked as read.",
    partial: "The rest of {name} stays unread.",
    skipped: "{name} stays unread.",
  },
  draftSaved: "Your draft is saved.",
  lost: "This conversation was deleted, or you no longer have access to it.",
  caughtUp: "You're all caught up",
  finished: "That was the last one",
  stillUnread: { one: "{count} conversation is still unread.", other: "{count} conversations are still unread." },
  done: "Done",
});
