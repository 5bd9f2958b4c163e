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
  unknown: "unknown",
  timedOut: "Timed out until {date}",
  roles: "Roles",
  moderate: "Moderate",
  access: "View {name}'s permissions",
  giveRoles: "Add or remove roles",
  since: "Member since",
  onServer: "{date} {place}",
  thisServer: "(account created)",
  inCommunity: "in {name}",
  message: "Message",
  edit: "Edit profile",
  bot: "Bot",
});
