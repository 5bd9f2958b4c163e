// Texts for moving through menus, settings and forms.
import { texts } from "./index.ts";

export const navigation = texts("navigation", {
  more: "More",
  back: "Back",
  findConversation: "Find a conversation",
  showPassword: "Show password",
  groups: { user: "User settings", app: "App settings", developer: "Developer" },
});
