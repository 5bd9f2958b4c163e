// Texts of the cards below a message, for links to invites, channels and messages of this server.
import { texts } from "./index.ts";

export const cards = texts("cards", {
  members: { one: "{count} member", other: "{count} members" },
  online: "{count} online",
  expired: "This invite has expired",
  expiredHint: "Ask for a new one.",
  unknown: "This invite is unavailable",
  join: "Join",
  open: "Open",
  openInvite: "Open {community}",
  joinInvite: "Join {community}",
  jump: "Jump",
  jumpTo: "Jump to {name}'s message",
  openChannel: "Open {channel}",
  direct: "Direct message",
  gone: "The message was deleted, or you can't see it.",
});
