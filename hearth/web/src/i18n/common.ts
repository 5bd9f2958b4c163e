// Texts that several areas of the client share.
import { texts } from "./index.ts";

export const common = texts("common", {
  copy: "Copy",
  copied: "Copied.",
  notCopied: "This browser doesn't let the page copy. Select the text and press Ctrl C.",
  tryAgain: "Try again",
  loading: "Loading",
  waiting: "The server doesn't answer yet. Trying again…",
  close: "Close",
  cancel: "Cancel",
  brand: "Hearth",
});
