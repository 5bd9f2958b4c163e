// The composers on screen. Next to a thread there are two, and the one that had the focus last is active.
import { createSignal, onCleanup, onMount } from "solid-js";
import type { Id } from "../../core/types.ts";
import type { EditorModel } from "../editor/model.ts";

const [editors, setEditors] = createSignal<EditorModel[]>([]);

/** Register a composer's editor for as long as the calling component lives. */
export function registerComposer(editor: EditorModel): void {
  const others = () => editors().filter((other) => other !== editor);
  const activate = () => setEditors([editor, ...others()]);
  onMount(() => {
    activate();
    editor.textarea().addEventListener("focus", activate);
  });
  onCleanup(() => setEditors(others()));
}

/** Return the composer of a channel, or else the active one. */
export function activeComposer(channelId?: Id): EditorModel | undefined {
  return editors().find((editor) => editor.scope().channel?.id === channelId) ?? editors()[0];
}

export function focusComposer(channelId?: Id): void {
  activeComposer(channelId)?.textarea().focus();
}

export const canMention = (): boolean => editors().length > 0;

/** Insert a mention at the caret of the active composer. */
export function insertMention(userId: Id): void {
  const editor = activeComposer();
  if (!editor) return;
  const needsSpace = /\S/.test(editor.doc().text.charAt(editor.selection().from - 1));
  editor.insert(`${needsSpace ? " " : ""}<@${userId}> `);
}
