// Texts that several areas of the client share.
import { texts } from "./index.ts";

export const common = texts("common", {
  copy: "Copy",
  copied: "Copied.",
  copyFailed: "Couldn't copy",
  copyByHand: "Try again, or copy this text yourself",
  entries: { one: "{count} entry:", other: "{count} entries:" },
  tryAgain: "Try again",
  proxyLogin: "Your login for this site has expired. Your drafts are saved.",
  logInAgain: "Log in again",
  loadFailed: "Couldn't load part of this page.",
  reloadPage: "Reload page",
  dismiss: "Dismiss",
  loading: "Loading",
  waiting: "Can't reach the server. Retrying…",
  close: "Close",
  cancel: "Cancel",
  sizeUnits: { bytes: "B", kilobytes: "KB", megabytes: "MB", gigabytes: "GB" },
  legal: { privacy_url: "Privacy notice", terms_url: "Terms of use", legal_notice_url: "Legal notice" },
});
