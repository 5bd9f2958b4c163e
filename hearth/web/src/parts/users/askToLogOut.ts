// The question before a logout deletes unsent messages or drafts.
import { hasStoredEdits } from "../../actions/messages/unfinished.ts";
import { logOut } from "../../actions/users/session.ts";
import { settings } from "../../i18n/settings.ts";
import { outbox } from "../../store/messages/outbox.ts";
import { readAll } from "../../store/shell/kept.ts";
import { myId } from "../../store/users/session.ts";
import { finishDeletions, hasWaitingDeletions } from "../messages/undo.ts";
import { confirm, dropQuestion } from "../shell/dialogs.ts";
import { hasDrafts } from "./hasDrafts.ts";

/** A silent server must not hold up a logout. */
const MAX_DELETION_WAIT_MS = 1000;

/** Log out, but first send the deletions that could still be undone, and ask if any tab has unsent messages, edits or drafts. */
export function askToLogOut(): void {
  if (!hasWaitingDeletions()) return logOutOrAsk();
  const timeout = new Promise((done) => setTimeout(done, MAX_DELETION_WAIT_MS));
  void Promise.race([finishDeletions(), timeout]).then(logOutOrAsk);
}

function logOutOrAsk(): void {
  const stored = Object.keys(readAll(`outbox.${myId()}.`));
  const hasUnsent = outbox.length > 0 || stored.length > 0 || hasStoredEdits();
  if (!hasUnsent && !hasDrafts()) return void logOut();
  const words = hasUnsent ? settings.unsent : settings.drafts;
  confirm({
    title: words.title,
    text: words.text,
    action: settings.logOut,
    run() {
      // The cleanup can outlast the next login.
      dropQuestion();
      return logOut();
    },
  });
}
