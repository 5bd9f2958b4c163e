// The frame around an alert for operators. The alert itself comes from the server, in English.
import { texts } from "./index.ts";

export const serverAlerts = texts("serverAlerts", {
  title: "Server alert",
  who: "Only operators see this",
  count: "{number} of {all}",
  open: "Fix it in the console",
  takeOver: {
    title: "Backups are waiting for your decision.",
    restored: "The restore is done. One step is left: continue the backups here.",
    text: "The place of the backups still belongs to another copy of this server. That is expected after a restore. If that copy no longer runs, check how long this server keeps backups. Then choose “Use this place anyway”.",
  },
  ownerMissing: {
    title: "Backups have stopped: the owner of their place is unknown.",
    text: "The file that names the owner is damaged or missing. If the backups there are those of this server, choose “Use this place anyway”.",
  },
  backupsMissing: {
    title: "Backups have stopped: the earlier ones are gone from their place.",
    text: "Check that the disk is mounted, then back up again. To start anew at the empty place, choose “Use this place anyway”.",
  },
  next: "Next alert",
  hide: "Hide until this changes",
});
