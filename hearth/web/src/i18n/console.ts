// The frame of the operator's console, and the pieces that its pages share.
import { texts } from "./index.ts";

export const consoleFrame = texts("consoleFrame", {
  title: "Server console",
  close: "Close the console",
  pages: "Pages",
  groups: { start: "Start", people: "People", communities: "Communities", server: "Server" },
  names: {
    people: "People",
    bots: "Bots",
    communities: "Communities",
    storage: "Storage",
    reports: "Reports and appeals",
    invites: "Invites",
    overview: "Overview",
    settings: "Settings",
    mail: "Mail and push",
    backups: "Backups",
    certificate: "Certificate",
    updates: "Updates",
    voice: "Voice",
    checks: "Checks",
    log: "Operator log",
  },
  closed: { title: "This page is for operators", text: "Only operators of this server can open the console, and only if it is turned on.", back: "Back to your chats" },
  proof: {
    title: "Confirm it's you",
    intro: "You can then make changes for five minutes. The operator log records each one.",
    code: "Code from your authenticator app",
    codeHint: "A recovery code also works.",
    action: "Confirm",
    cancelled: "Nothing was changed.",
  },
  lastOperator: "The server would have no operator left. Make another person an operator first.",
  more: "Show more",
  actions: "Actions",
  noResults: "No results. Try fewer words or filters.",
});
