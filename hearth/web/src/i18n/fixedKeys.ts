// The names of shortcuts that cannot be changed.
import { texts } from "./index.ts";

export const fixedKeys = texts("keys.fixed", {
  gifs: "Open the GIF picker",
  upload: "Upload a file",
  stickers: "Open the sticker picker",
  emoji: "Open the emoji picker",
  scroll: "Scroll the conversation",
  firstUnread: "Jump to the oldest unread message",
  decline: "Decline incoming call",
  move: "Move the focused channel or community",
  messages: "Focus the previous or next message",
  removeSoon: "Delete the focused message without confirmation",
  last: "Edit your last message (in an empty message box)",
  bold: "Bold",
  italic: "Italic",
  underline: "Underline",
  strike: "Strikethrough",
  code: "Inline code",
  link: "Turn selected text into a link",
});
