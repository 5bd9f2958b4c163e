// Texts for encrypting a conversation, its safety codes, and the questions about its readers.
import { texts } from "./index.ts";

export const e2eeDialogs = texts("e2eeDialogs", {
  start: {
    title: "Encrypt this conversation?",
    intro: "Only its members will be able to read new messages and files. You can't turn this off.",
    losses: "Link previews, GIF search, forwards, polls, dice and characters won't work here. Earlier messages stay unencrypted.",
    waiting: "Not encrypted yet. Waiting for {names}.",
  },
  preview: "Encryption is a preview, and hasn't had an outside review.",
  details: {
    title: "Encrypted conversation",
    intro: "To be sure who you're writing to, compare safety codes in person or in another app.",
    you: "{name} (you)",
    noCode: "No accepted key on this device",
    limits: "The server still sees who writes when, and whoever controls it could send you an altered app.",
  },
  questions: {
    changed: "{name} has a new DM key. If you didn't expect that, compare safety codes.",
    added: "{name} would read new messages, but no member that you trust has added them.",
    missing: "{name} has no DM key yet, so you can't encrypt to them.",
    stale: "The server offers a DM key that {name} has replaced. They need to open Hearth to fix this.",
    own: "The server doesn't list this device's DM key as yours.",
    unlisted: "The server lists a reader who isn't shown in this conversation.",
    continue: "Continue",
    compare: "Compare",
    remove: "Remove {name}",
  },
  compare: {
    title: "Compare safety codes",
    text: "Ask for their code in person or in another app. They find it under the lock. Continue only if it matches.",
  },
  add: {
    intro: "People that you add can't read earlier messages.",
    introDirect: "This starts a new encrypted group. Your conversation stays as it is.",
    turnedOff: "This server doesn't allow new encrypted conversations.",
  },
});
