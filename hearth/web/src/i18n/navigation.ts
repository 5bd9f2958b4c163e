// Texts for moving through menus, settings and forms.
import { texts } from "./index.ts";

export const navigation = texts("navigation", {
  more: "More",
  back: "Back",
  nextNotice: "Next notice",
  showPassword: "Show password",
  search: "Search settings",
  noResults: "No settings found.",
  keywords: {
    vanity: "Vanity URL",
    integrations: "Integrations and apps",
    undo: "Undo actions, restore deleted channels and messages",
    audit: "History of changes",
    imported: "Claim messages from Discord or Slack",
    retention: "Delete old messages and files automatically",
  },
  groups: { user: "User settings", app: "App settings", developer: "Developer" },
});
