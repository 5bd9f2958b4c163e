// Texts of the invite dialog's lists and options.
import { texts } from "./index.ts";

export const invites = texts("invites", {
  invite: "Invite",
  inviteFriend: "Invite {name}",
  create: "Create link",
  sent: "Sent",
  sentTo: "Sent to {name}",
  temporary: "Grant temporary membership",
  temporaryHint: "Temporary members are removed when they go offline, unless they've been given a role.",
  local: {
    others: "To invite other people, open this server at an address that they can reach.",
    setUp: "Set up a domain",
  },
  active: "This channel's other invites",
  none: "This channel has no other invites.",
});
