// Why /ban, /kick, /timeout or /purge can't open its dialog.
import { texts } from "./index.ts";

export const moderatorCommands = texts("moderatorCommands", {
  noMember: "Mention a member after /{command}, or reply to their message.",
  unknownMember: "Can't tell who “{name}” is. Type @ and choose a member from the list.",
  notAllowed: "You can't use /{command} on {name}.",
  unclearDuration: "Can't tell how long the timeout should be. Enter a duration such as 10m, 1.5h or 2 days.",
  badDuration: "A timeout can last from one second to 28 days.",
  purgeUsage: "After /purge, mention a member, or enter a number of messages from 1 to {limit}.",
  nothingToPurge: "There are no recent messages to delete. Pinned messages are kept.",
});
