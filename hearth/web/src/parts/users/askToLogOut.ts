// The question before a logout deletes unsent messages, drafts or an unsaved DM key.
import { createComponent } from "solid-js";
import { hasStoredEdits } from "../../actions/messages/unfinished.ts";
import { logOut } from "../../actions/users/session.ts";
import { userIdOf } from "../../core/users/tokens.ts";
import { dmKeys } from "../../i18n/dmKeys.ts";
import { settings } from "../../i18n/settings.ts";
import { keyStatus, keyStoreOf } from "../../store/e2ee/keys.ts";
import { outbox } from "../../store/messages/outbox.ts";
import { readAll } from "../../store/shell/kept.ts";
import { myId, token } from "../../store/users/session.ts";
import { finishDeletions, hasWaitingDeletions } from "../messages/undo.ts";
import { confirm, dropQuestion } from "../shell/dialogs.ts";
import { hasDrafts } from "./hasDrafts.ts";
import { RecoveryKey } from "./RecoveryKey.tsx";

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
  // The page may not have connected yet.
  const { dmKey, isSaved } = keyStoreOf(userIdOf(token()) ?? myId()).read();
  // The account's keyring may lack this key, and a newer one may have taken its place in a password manager.
  const isLeftBehind = keyStatus() === "outdated" || keyStatus() === "unpublished";
  const unsavedKey = isSaved && !isLeftBehind ? null : dmKey;
  const losses: { title: string; text: string }[] = [];
  if (unsavedKey) losses.push(dmKeys.logOut);
  if (hasUnsent) losses.push(settings.unsent);
  else if (hasDrafts()) losses.push(settings.drafts);
  if (!losses[0]) return void logOut();
  confirm({
    title: losses[0].title,
    text: losses.map(({ text }) => text).join(" "),
    details: () => unsavedKey && createComponent(RecoveryKey, { value: unsavedKey, children: "" }),
    action: settings.logOut,
    run() {
      // The cleanup can outlast the next login.
      dropQuestion();
      return logOut();
    },
  });
}
