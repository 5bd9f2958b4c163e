// The export of a community.
import { texts } from "./index.ts";

export const guildExport = texts("guildExport", {
  title: "Export",
  intro: "Download the whole community as one zip file in an open format. Keep it as an archive, or import it into another Hearth.",
  has: "The file has all channels, also private ones and private threads, with their messages and files, and the roles, members and emoji.",
  lacks: "It has no direct messages, e-mail addresses or passwords.",
  ownerOnly: "Only the owner can export this community.",
  create: "Create export",
  again: "Create a new export",
  question: "Export {community}?",
  warning: "Anyone who gets the file can read all channels. The audit log records the export.",
  tooEarly: "You can create the next export in about {time}.",
  running: "The export is being written",
  runningIntro: "You can leave this page and come back.",
  failed: "The export failed. Try again, and tell the person who runs this server if it fails once more.",
  ready: "Export of {date}",
  until: "The server keeps it until {date}.",
  download: "Download ({size})",
});
