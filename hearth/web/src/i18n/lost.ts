// Texts in place of a channel that disappeared or never was there.
import { texts } from "./index.ts";

export const lost = texts("lost", {
  channel: { title: "{name} is no longer available", why: "The channel was deleted, or you lost access to it." },
  room: { title: "{name} has closed", why: "A voice room is deleted with its chat after everyone has left. A moderator can restore the chat for a limited time." },
  group: { title: "You're no longer in {name}", why: "You were removed from the group." },
  community: { title: "You're no longer in {name}", why: "You were removed, or the community was deleted." },
  removal: {
    kicked: { title: "You were removed from {name}", why: "You'll need a new invite to rejoin." },
    sso: { title: "You were removed from {name}", why: "Your single sign-on groups no longer include this community. You'll rejoin automatically if your access is restored." },
    banned: { title: "You were banned from {name}", why: "You can't rejoin unless a moderator unbans you." },
    deleted: { title: "{name} was deleted", why: "Nobody can open the community or its messages. If it's restored, it returns to your list." },
  },
  appeal: "See the reason and appeal",
  meanwhile: "While you were away, you lost access to: {names}",
  unknown: { title: "You can't see this channel", why: "It doesn't exist, or you don't have access to it." },
  kept: "You have an unsent draft. Copy it if you still need it.",
  keptHere: "Your draft is kept here. You can copy it.",
  draft: "Unsent draft",
  toCommunity: "Go to {name}",
  home: "Go to direct messages",
});
