// Texts of a person's profile.
import { texts } from "./index.ts";

export const profile = texts("profile", {
  label: "Profile of {name}",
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
  access: "What can {name} do?",
  giveRoles: "Give or remove roles",
  since: "Member since",
  onServer: "{date} {place}",
  thisServer: "on this server",
  inCommunity: "in {name}",
  message: "Message",
  edit: "Edit profile",
  bot: "Bot",
});
