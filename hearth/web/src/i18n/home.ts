// Texts of the home list.
import { texts } from "./index.ts";

export const home = texts("home", {
  title: "Home",
  drafts: "Drafts",
  threads: "Threads",
  showAll: "Show all ({count})",
  showLess: "Show less",
  unread: "Unread",
  hasDraft: "{name}, draft",
});
