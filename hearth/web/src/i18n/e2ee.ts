// Texts that an encrypted conversation shows without a click, and the offer to encrypt a plain one.
import { texts } from "./index.ts";

export const e2ee = texts("e2ee", {
  encrypt: "Encrypt",
  setUp: "Set up",
  lock: { plain: "Encrypt conversation", encrypted: "Encryption details", listed: "Encrypted" },
  hint: { text: "The server's operator could read this conversation.", dismiss: "Dismiss" },
  placeholder: "Encrypted message to {channel}",
  shortPlaceholder: "Encrypted message",
  requested: "{name} asked to encrypt this conversation.",
  started: "{name} encrypted this conversation.",
  notYet: "Messages aren't encrypted yet.",
  flags: {
    plain: "not encrypted",
    unaccepted: "signed with a key that you haven't accepted",
    retired: "signed with a replaced key",
    roster: "readers unknown",
    written: "written {time}",
  },
  locked: {
    label: "Locked messages",
    unknown: "This device can't open these messages.",
    absent: "You can't read messages from before you were added.",
    otherKey: "These messages need another of your DM keys.",
    enterKey: "Enter key",
  },
  report: "Your report discloses this one message and its files to the server's operator. The rest stays encrypted.",
});
