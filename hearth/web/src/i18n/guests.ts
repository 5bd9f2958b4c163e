// Texts of guest links: the visitor's pages, and what the people in the call see.
import { texts } from "./index.ts";

export const guests = texts("guests", {
  lobby: {
    title: "Join {channel}",
    intro: "You're invited to a call in {community}. You don't need an account.",
    name: "Your name",
    nameHint: "After you leave, your messages stay in the chat without your name.",
    nameMissing: "Enter the name that the others will see.",
    knock: "Ask to join",
    tooMany: "Too many people have asked to join. Try again in a few minutes.",
  },
  microphone: {
    check: "Check microphone",
    hint: "Say something. The bar moves if your microphone works.",
    listenOnly: "You can still join and listen.",
  },
  waiting: {
    title: "Waiting to be let in",
    intro: "The people in {channel} know that you're here.",
    emptyTitle: "Nobody is in the call yet",
    emptyIntro: "Keep this page open. The first person to join {channel} can let you in.",
  },
  outcomes: {
    denied: { title: "You weren't let in", intro: "Somebody in the call denied your request." },
    expired: { title: "This link has expired", intro: "Ask the person who invited you for a new one." },
    removed: { title: "You were removed from the call", intro: "Somebody has to let you in before you can rejoin." },
    over: { title: "The call is over", intro: "You can close this page." },
    left: { title: "You left the call", intro: "You can close this page." },
    member: { title: "Your account is ready", intro: "To use it, log out of the other account in this browser." },
  },
  again: "Ask to join again",
  stay: {
    title: "Stay as a member",
    intro: "You keep your name and your messages. Ask a member for an invite to {community}.",
    invite: "Invite link",
    inviteMissing: "Paste the invite that a member sent you.",
    action: "Create account",
  },
  knocks: {
    title: { one: "A guest wants to join", other: "{count} guests want to join" },
    admit: "Let in",
    deny: "Deny",
  },
  remove: "Remove guest",
  removeNamed: "Remove {name}",
  link: {
    kind: "Invite as",
    member: "Member",
    guest: "Guest",
    intro: "Guests need no account. Somebody in the call lets them in, and they see only {channel}.",
  },
});
