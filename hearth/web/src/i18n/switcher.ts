// Texts of the window that goes to a channel or person by name.
import { texts } from "./index.ts";

export const switcher = texts("switcher", {
  label: "Go to",
  field: "Where do you want to go?",
  places: "Places",
  nothing: "No results. Try fewer letters.",
  group: "Group",
  direct: "Direct message",
  community: "Community",
  friend: "Friend",
});
