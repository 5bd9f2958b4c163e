// Texts of a person's profile.
import { texts } from "./index.ts";

export const profile = texts("profile", {
  label: "{name}'s profile",
  more: "More",
  remove: "Remove friend",
  accept: "Accept friend request",
  add: "Add friend",
  block: "Block",
  report: "Report",
  nickname: "Change nickname",
  timeout: "Time out",
  kick: "Kick",
  ban: "Ban",
  timedOut: "Timed out until {date}",
  roles: "Roles",
  giveRoles: "Add or remove roles",
  message: "Message",
  edit: "Edit profile",
  guest: "Guest",
  bot: "Bot",
});
