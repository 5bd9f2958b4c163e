// Texts of the menus of a community.
import { texts } from "./index.ts";

export const guildMenu = texts("guildMenu", {
  events: "Events",
  hideMuted: "Hide muted channels",
  createCategory: "Create category",
  createEvent: "Create event",
  claim: "Your old messages",
  viewAs: "View as…",
  welcome: "Welcome",
  roles: "Choose roles",
  contact: "Contact the moderators",
  settings: "Community settings",
  nickname: "Change nickname",
  leave: "Leave community",
  delete: "Delete community",
});
