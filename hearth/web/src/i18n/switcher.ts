// Texts of the window that goes to a channel or person by name.
import { texts } from "./index.ts";

export const switcher = texts("switcher", {
  label: "Quick switcher",
  field: "Where do you want to go?",
  places: "Results",
  nothing: "No results. Try a shorter search.",
  group: "Group",
  voice: "Voice",
  community: "Community",
  failed: "Couldn't load some members and threads. Search again.",
  prefixes: "Start with @ for people, # for channels, * for communities or ! to join voice.",
});
