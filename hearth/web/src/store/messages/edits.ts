// The unsaved text of edited messages. Like a draft, it's shared by all tabs and outlasts a reload.
import { createEffect, createRoot, on } from "solid-js";
import { createStore, reconcile } from "solid-js/store";
import type { Id } from "../../core/api/types.ts";
import { keep, readAll, watchOtherTabs } from "../shell/kept.ts";
import { myId, session } from "../users/session.ts";
import { editing, setEditing } from "./targets.ts";

interface UnsavedEdit {
  channelId: Id;
  text: string;
  /** The version of a shared page that the text started from. */
  base?: { versionId: Id; text: string };
}

const storagePrefix = () => `edit.${myId()}.`;

/** By message ID. */
const [unsavedEdits, setUnsavedEdits] = createStore<Record<Id, UnsavedEdit | undefined>>({});
export { unsavedEdits };

export function setUnsavedEdit(messageId: Id, edit: UnsavedEdit | undefined): void {
  setUnsavedEdits(messageId, edit);
  keep(storagePrefix() + messageId, edit);
}

/** Choose whether a reload opens an edit again. One that is on its way is stored with its request instead. */
export function storeEdit(messageId: Id, isStored: boolean): void {
  keep(storagePrefix() + messageId, isStored ? unsavedEdits[messageId] : null);
}

export const editedTextsIn = (channelId: Id): string[] =>
  Object.values(unsavedEdits).flatMap((edit) => (edit?.channelId === channelId ? edit.text : []));

watchOtherTabs<UnsavedEdit>(storagePrefix, (messageId, edit) => {
  const channelId = unsavedEdits[messageId]?.channelId;
  setUnsavedEdits(messageId, edit ?? undefined);
  if (!edit && channelId && editing(channelId) === messageId) setEditing(channelId, null);
});

createRoot(() => {
  createEffect(
    on([storagePrefix, () => session.phase], ([prefix, phase]) => {
      if (phase === "out") return setUnsavedEdits(reconcile({}));
      for (const [messageId, edit] of Object.entries(readAll<UnsavedEdit>(prefix))) {
        if (unsavedEdits[messageId]) continue;
        setUnsavedEdits(messageId, edit);
        setEditing(edit.channelId, messageId);
      }
    }),
  );
});
