// Deletes several messages after a question, with one offer to undo that.
import type { Message } from "../../../core/api/types.ts";
import { copies } from "../../../i18n/copies.ts";
import { messages as messageWords } from "../../../i18n/messages.ts";
import { selection as words } from "../../../i18n/selection.ts";
import { myId } from "../../../store/users/session.ts";
import { sayWithUndo } from "../../../ui/undoOffer.tsx";
import { confirm } from "../../shell/dialogs.ts";
import { keepMessage, removeSoon } from "../undo.ts";

/** Delete messages with one offer to undo that. A single message has the offer in its row. */
export function removeWithUndo(doomed: Message[]): void {
  const [first, second] = doomed;
  if (!first || !second) return removeSoon(doomed);
  const withdraw = sayWithUndo(words.remove.done({ count: doomed.length }), () => Promise.resolve(keepMessage(first.id)));
  removeSoon(doomed, withdraw);
}

/** `skipped` is the number of chosen messages that the user can't delete. */
export function askToDelete(doomed: Message[], skipped: number, onDone?: () => void): void {
  const consequence = doomed.every(({ author }) => author.id === myId()) ? words.remove.own : words.remove.kept;
  const sentences = [consequence, copies.forward.deletedToo];
  if (skipped) sentences.push(words.remove.skipped({ count: skipped }));
  confirm({
    title: words.remove.title({ count: doomed.length }),
    text: sentences.join(" "),
    action: messageWords.delete,
    run() {
      removeWithUndo(doomed);
      onDone?.();
      return Promise.resolve();
    },
  });
}
