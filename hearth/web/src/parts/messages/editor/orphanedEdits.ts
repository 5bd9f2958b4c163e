// Returns the text of an edit to the message box if its message is deleted.
import { createEffect, createMemo, mapArray, onCleanup } from "solid-js";
import { getMessage } from "../../../actions/messages/messages.ts";
import { withdrawEdit } from "../../../actions/messages/unfinished.ts";
import { Refusal } from "../../../core/api/refusal.ts";
import { UNKNOWN_MESSAGE } from "../../../core/api/schema.ts";
import type { Id } from "../../../core/api/types.ts";
import { messages as words } from "../../../i18n/messages.ts";
import { noteWriting, sawNotice } from "../../../store/community/notice.ts";
import { listen } from "../../../store/index.ts";
import { setUnsavedEdit, unsavedEdits } from "../../../store/messages/edits.ts";
import { messages, stretches } from "../../../store/messages/messages.ts";
import { draftOf, returnToDraft } from "../../../store/messages/outbox.ts";
import { editing, setEditing } from "../../../store/messages/targets.ts";
import { session } from "../../../store/users/session.ts";
import { say } from "../../../ui/toast.tsx";

function endEdit(channelId: Id, messageId: Id): void {
  const text = unsavedEdits[messageId]?.text;
  const isOpen = editing(channelId) === messageId;
  if (text === undefined && !isOpen) return;
  if (isOpen) setEditing(channelId, null);
  setUnsavedEdit(messageId, undefined);
  withdrawEdit(channelId, messageId);
  // Another tab may have returned it already.
  const isReturned = `${draftOf(channelId)}\n`.startsWith(`${text}\n`);
  if (text?.trim() && !isReturned) returnToDraft(channelId, text, sawNotice(channelId, `edit.${messageId}`));
  noteWriting(channelId, `edit.${messageId}`, true, false);
  say(text?.trim() ? words.editor.deletedWithText : words.editor.deleted);
}

/** Ask the server about an edited message that its channel lacks. It may have been deleted while no event came. */
function checkWhenMissing(messageId: Id): void {
  const missingIn = createMemo(() => {
    const channelId = unsavedEdits[messageId]?.channelId ?? "";
    return session.connection === "ready" && stretches[channelId] && !messages[messageId] ? channelId : undefined;
  });
  createEffect(() => {
    const channelId = missingIn();
    if (!channelId) return;
    getMessage(channelId, messageId).catch((error: unknown) => {
      if (error instanceof Refusal && error.code === UNKNOWN_MESSAGE) endEdit(channelId, messageId);
    });
  });
}

/** Watch the edits of all channels while the calling root lives. */
export function rescueOrphanedEdits(): void {
  const stop = listen((name, payload) => {
    if (name !== "MESSAGE_DELETE" && name !== "MESSAGE_DELETE_BULK") return;
    const { channel_id, id, ids } = payload as { channel_id: Id; id: Id; ids?: Id[] };
    for (const messageId of ids ?? [id]) endEdit(channel_id, messageId);
  });
  onCleanup(stop);
  createEffect(mapArray(() => Object.keys(unsavedEdits), checkWhenMissing));
}
