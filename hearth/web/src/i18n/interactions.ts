// Texts of commands on their way, and of the answers of bots.
import { texts } from "./index.ts";

export const interactions = texts("interactions", {
  used: "{name} used {command}",
  sending: "Sending {command}…",
  thinking: "{name} is thinking…",
  gaveUp: "The bot didn't finish responding.",
  noAnswer: "The bot didn't respond.",
  offline: "The bot is offline.",
  said: "{name}: {text}",
  edit: "Edit command",
  dismiss: "Dismiss",
  onlyYou: "Only you can see this.",
  dismissMessage: "Dismiss message",
  code: {
    10002: "This bot is no longer here, or the person who added it has left.",
    10008: "This message was deleted or has expired.",
    10062: "This form has expired. Copy your text and open the form again.",
  },
});
