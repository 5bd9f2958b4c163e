// The frame around an alert for operators. The alert itself comes from the server, in English.
import { texts } from "./index.ts";

export const serverAlerts = texts("serverAlerts", {
  title: "Server alert",
  who: "Only operators see this",
  count: "{number} of {all}",
  open: "Fix it in the console",
  takeOver: {
    title: "Backups are waiting for your decision.",
    restored: "Restore complete. One last step: resume backups from this server.",
    text: "The backup destination still belongs to another copy of this server. That is expected after a restore. If that copy is no longer running, check how long this server keeps backups. Then choose “Use this destination anyway”.",
  },
  ownerMissing: {
    title: "Backups have stopped: the destination's owner is unknown.",
    text: "The file that names the owner is damaged or missing. If the backups there belong to this server, choose “Use this destination anyway”.",
  },
  backupsMissing: {
    title: "Backups have stopped: earlier backups are missing from the destination.",
    text: "Check that the disk is mounted, then back up again. To start over at the empty destination, choose “Use this destination anyway”.",
  },
  next: "Next alert",
  hide: "Hide until this changes",
});
