// Texts of the invite dialog's lists and options.
import { texts } from "./index.ts";

export const invites = texts("invites", {
  invite: "Invite",
  inviteFriend: "Invite {name}",
  sent: "Sent",
  sentTo: "Sent to {name}",
  temporary: "Grant temporary membership",
  temporaryHint: "Temporary members are removed when they go offline, unless they've been given a role.",
  active: "This channel's other invites",
  none: "This channel has no other invites.",
});
