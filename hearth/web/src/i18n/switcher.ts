// Texts of the search box.
import { texts } from "./index.ts";

export const switcher = texts("switcher", {
  prompt: "Search or jump to…",
  places: "Results",
  messages: "Search messages for “{query}”",
  group: "Group",
  voice: "Voice",
  // Other names that find a row. Commas separate them.
  aliases: {
    logOut: "logout, sign out",
    saved: "saved messages, bookmarks, reminders, later",
    mentions: "pings",
    unread: "unread messages",
    scheduled: "send later",
    pending: "friend requests",
    blocked: "blocked users, unblock",
  },
  community: "Community",
  failed: "Some people and messages may be missing. Try again in a moment.",
  offline: "More people and messages will load when you reconnect.",
  hint: "Start with @ for people, # for channels, ! to join voice, or {filter} for messages.",
});
