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
    banner: "You're viewing this community as {name}. Anything you do still uses your own account.",
    change: "Change",
    exit: "Exit view",
  },
  access: {
    title: "{name}'s permissions",
    place: "Channel",
    everywhere: "Entire community",
    capped: "This bot can't have more permissions than the person who added it.",
  },
  dryRun: {
    title: "Change channel access?",
    intro: "Nothing is saved yet.",
    action: "Apply change",
    gains: { one: "{count} member will gain access to {channels}", other: "{count} members will gain access to {channels}" },
    losses: { one: "{count} member will lose access to {channels}", other: "{count} members will lose access to {channels}" },
    youLose: "This includes you.",
    hidden: "Channels you can't see are not listed.",
    syncTitle: "Sync {channel}'s permissions with {category}?",
    syncIntro: "The channel was moved and kept its own permissions. Syncing with the category will change who can see it.",
    sync: "Sync permissions",
    keep: "Keep current permissions",
  },
});
