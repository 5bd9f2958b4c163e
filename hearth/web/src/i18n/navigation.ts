// Texts for moving through menus and settings.
import { texts } from "./index.ts";

export const navigation = texts("navigation", {
  back: "Back",
  groups: { user: "User settings", app: "App settings", developer: "Developer" },
});
