// Asks where to put what another app has shared. The page opens for each share, so one look after its start is enough.
import { dropShared, readShared } from "../../../core/messages/shared.ts";
import { app } from "../../../i18n/app.ts";
import { say } from "../../../ui/toast.tsx";
import { openDialog } from "../../shell/dialogs.ts";

export async function askForPlace(): Promise<void> {
  const shared = await readShared();
  if (shared === "full") {
    await dropShared();
    say(app.share.full, true);
  } else if (shared) openDialog({ kind: "share", shared });
}
