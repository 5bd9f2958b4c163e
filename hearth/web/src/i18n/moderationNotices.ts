// Moderators' actions against the user or their messages: in a banner, and under Reports and bans.
import { texts } from "./index.ts";

export const moderationNotices = texts("moderationNotices", {
  actors: { moderator: "A moderator", bot: "A bot", automod: "AutoMod", operator: "The server operator" },
  kinds: {
    timeout: "{by} timed you out in {place} until {time}.",
    timeout_ended: "{by} ended your timeout in {place}.",
    kick: "{by} kicked you from {place}.",
    sso_removal: "You lost access to {place} because your single sign-on groups changed.",
    prune: "{by} removed you from {place} for inactivity. You can rejoin with an invite.",
    ban: "{by} banned you from {place}.",
    unban: "{by} lifted your ban from {place}.",
    membership_restored: "Your membership in {place} was restored.",
    admitted: "{by} let you into {place}.",
    nickname: "{by} changed your nickname in {place}.",
    thread_deleted: "{by} deleted the thread that you started {time} in {place}.",
    messages_deleted: {
      one: "{by} deleted {count} message of yours in {place}.",
      other: "{by} deleted {count} messages of yours in {place}.",
    },
    messages_moved: {
      one: "{by} moved {count} message of yours to {place}.",
      other: "{by} moved {count} messages of yours to {place}.",
    },
    messages_restored: {
      one: "{count} message of yours in {place} was restored.",
      other: "{count} messages of yours in {place} were restored.",
    },
  },
  messageDeleted: "{by} deleted the message that you sent {time} in {place}.",
  channelIn: "{channel} ({community})",
  directMessage: "a direct message",
  reason: "Reason: {reason}",
  automodReason: "Something you posted broke one of the community's AutoMod rules.",
  details: "Details",
  view: "View",
  seeAll: "See all {count}",
  dismiss: "Dismiss",
});
