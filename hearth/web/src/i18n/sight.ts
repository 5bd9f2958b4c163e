// A community as others see it: view as a role or member, a member's permissions, and dry runs of changes.
import { texts } from "./index.ts";

export const sight = texts("sight", {
  viewAs: {
    title: "View as a role or member",
    intro: "See which channels and buttons they have. Channels that are hidden from you stay hidden.",
    role: "Role",
    member: "Or a member",
    action: "View",
    thisRole: "View as this role",
    thisMember: "View as {name}",
    banner: "You're viewing this community as {name}. You still act as yourself.",
    change: "Change",
    exit: "Exit view",
  },
  access: {
    title: "What can {name} do?",
    place: "Channel",
    everywhere: "The whole community",
    capped: "This bot has no more rights than the person who added it.",
  },
  dryRun: {
    title: "Change who sees channels?",
    intro: "Nothing is saved yet.",
    action: "Apply change",
    gains: { one: "{count} member gains {channels}", other: "{count} members gain {channels}" },
    losses: { one: "{count} member loses {channels}", other: "{count} members lose {channels}" },
    youLose: "You are one of them.",
    hidden: "Channels that you can't see are not listed.",
    syncTitle: "Give {channel} the permissions of {category}?",
    syncIntro: "The channel was moved and still has its own permissions. Those of the category would change who sees it.",
    sync: "Use the category's",
    keep: "Keep its own",
  },
});
