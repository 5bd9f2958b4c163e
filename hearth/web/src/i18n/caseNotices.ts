// Notices under the header about reports, appeals, requests for old messages and blocked names.
import { texts } from "./index.ts";

export const caseNotices = texts("caseNotices", {
  reports: { one: "{count} report is waiting.", other: "{count} reports are waiting." },
  appeals: { one: "{count} appeal is waiting.", other: "{count} appeals are waiting." },
  imported: { one: "{count} request for old messages is waiting.", other: "{count} requests for old messages are waiting." },
  contact: {
    one: "{count} request to the moderators is waiting for a reply.",
    other: "{count} requests to the moderators are waiting for a reply.",
  },
  many: { reports: "Many reports are waiting.", appeals: "Many appeals are waiting.", imported: "Many requests for old messages are waiting." },
  review: "Review",
  hide: "Hide until the next one",
  reportDecided: "The moderators have reviewed your report.",
  appealDecided: "Your appeal has been reviewed.",
  read: "See the outcome",
  blockedName: "Your name isn't allowed in this community. You can't chat until you change it.",
  rename: "Change name",
});
