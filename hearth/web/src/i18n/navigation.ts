// Texts for moving through menus, settings and forms.
import { texts } from "./index.ts";

export const navigation = texts("navigation", {
  more: "More",
  back: "Back",
  nextNotice: "Next notice",
  showPassword: "Show password",
  search: "Search settings",
  skip: "Skip to content",
  noResults: "No settings found.",
  groups: { user: "User settings", app: "App settings", developer: "Developer" },
});
