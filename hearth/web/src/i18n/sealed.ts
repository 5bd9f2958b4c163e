// Stand-ins for encrypted messages that can't be shown, and the reasons for not sending one.
import { texts } from "./index.ts";

export const sealed = texts("sealed", {
  locked: "Encrypted message",
  invalid: "This message couldn't be verified.",
  refused: "This isn't available in encrypted conversations.",
  notEditable: "Only encrypted messages can be changed here. Delete this one, and write it again.",
  doubt: "Not sent yet. See the notice above the message box.",
  failed: "This message couldn't be encrypted. Try again.",
  plainFile: "This file was added before encryption began. Add it again.",
  empty: "The message is empty.",
  tooLong: "The message is longer than {limit} characters.",
});
