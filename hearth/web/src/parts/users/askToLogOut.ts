// The question before a logout deletes unsent messages.
import { hasStoredEdits } from "../../actions/messages/unfinished.ts";
import { logOut } from "../../actions/users/session.ts";
import { settings } from "../../i18n/settings.ts";
import { outbox } from "../../store/messages/outbox.ts";
import { readAll } from "../../store/shell/kept.ts";
import { myId } from "../../store/users/session.ts";
import { confirm, dropQuestion } from "../shell/dialogs.ts";

/** Log out, but ask first if any tab has unsent messages or edits. */
export function askToLogOut(): void {
  const stored = Object.keys(readAll(`outbox.${myId()}.`));
  if (!outbox.length && !stored.length && !hasStoredEdits()) return void logOut();
  confirm({
    title: settings.unsent.title,
    text: settings.unsent.text,
    action: settings.logOut,
    run() {
      // The cleanup can outlast the next login.
      dropQuestion();
      return logOut();
    },
  });
}
