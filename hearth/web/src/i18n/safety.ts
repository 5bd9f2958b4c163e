// Privacy settings, reports about direct messages, and invites to other servers.
import { texts } from "./index.ts";

export const safety = texts("safety", {
  dms: {
    title: "Direct messages",
    intro: "Friends can always message and call you. Others need to share a community that you allow below, even to reply to you.",
    all: "Allow direct messages from community members",
    allHint: "Changes all of your communities, and is the default for new ones.",
  },
  friends: {
    title: "Who can send you a friend request",
    all: "Everyone",
    mutual_friends: "Friends of friends",
    mutual_guilds: "Community members",
  },
  blocked: { title: "Blocked users", text: "To block someone, open their profile and choose Block.", show: "Show blocked users" },
  storage: {
    title: "Who can read your messages",
    text: "This server's operators can access your messages, including direct messages, except in conversations that you've encrypted.",
  },
  report: {
    intro: "The server's operators see your name, this message and up to seven messages around it. The author isn't told.",
    unread: "Report saved, but this server has no other operator who can review it. You can still block this person.",
    place: "Direct messages",
    message: "Direct message from {name}",
  },
  invite: {
    foreign: "This invite is for another server, {host}. It opens in a new tab, and you need a separate account there.",
    open: "Open invite",
    invalid: "That doesn't look like an invite link or code.",
  },
});
