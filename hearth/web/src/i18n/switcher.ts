// Texts of the search box.
import { texts } from "./index.ts";

export const switcher = texts("switcher", {
  prompt: "Search or jump to…",
  places: "Results",
  messages: "Search messages for “{query}”",
  group: "Group",
  voice: "Voice",
  community: "Community",
  failed: "Couldn't load some members and threads. Search again.",
  hint: "Start with @ for people, # for channels, ! to join voice, or {filter} for messages.",
});
