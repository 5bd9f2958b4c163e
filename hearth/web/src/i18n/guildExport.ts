// The export of a community.
import { texts } from "./index.ts";

export const guildExport = texts("guildExport", {
  title: "Export",
  intro: "Download the whole community as one zip file in an open format. Keep it as an archive, or import it into another Hearth.",
  has: "The export includes all channels and threads, even private ones, with their messages and files, plus roles, members and emoji.",
  lacks: "It doesn't include direct messages, email addresses or passwords.",
  ownerOnly: "Only the owner can export this community.",
  create: "Create export",
  again: "Create a new export",
  question: "Export {community}?",
  warning: "Anyone who gets the file can read all channels. The audit log records the export.",
  tooEarly: "You can create the next export in about {time}.",
  running: "Preparing your export",
  runningIntro: "You can leave this page and come back.",
  failed: "The export failed. Try again, and tell the server operator if it keeps failing.",
  ready: "Export from {date}",
  until: "Available until {date}.",
  download: "Download ({size})",
});
