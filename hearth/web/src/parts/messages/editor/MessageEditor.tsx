// A message while someone edits it. Enter saves the change (Ctrl+Enter in a shared page), Escape cancels it.
import { createRoot, createSignal, type JSX, onMount, Show } from "solid-js";
import { edit } from "../../../actions/messages/messages.ts";
import { withdrawEdit } from "../../../actions/messages/unfinished.ts";
import { convertEmoticons } from "../../../core/messages/editor/shorthand.ts";
import { Refusal } from "../../../core/api/refusal.ts";
import { PAGE_CHANGED } from "../../../core/api/schema.ts";
import type { Message } from "../../../core/api/types.ts";
import { common } from "../../../i18n/common.ts";
import { composer } from "../../../i18n/composer.ts";
import { messages } from "../../../i18n/messages.ts";
import { pages } from "../../../i18n/pages.ts";
import { setUnsavedEdit, storeEdit, unsavedEdits } from "../../../store/messages/edits.ts";
import { channels } from "../../../store/guilds/channels.ts";
import { emoticons } from "../../../store/shell/prefs.ts";
import { Button } from "../../../ui/Button.tsx";
import { slim, touch } from "../../../ui/media.ts";
import { keepFocus } from "../../../ui/text/keepFocus.ts";
import { attempt, say } from "../../../ui/toast.tsx";
import { standInForComposer } from "../composer/active.ts";
import { attemptDelete } from "../messageMenu.ts";
import { Editor } from "./Editor.tsx";
import styles from "./MessageEditor.module.css";
import type { EditorModel } from "./model.ts";
import { maxMessageLength } from "../../../store/shell/serverConfig.ts";
import { noteWriting, sawNotice } from "../../../store/community/notice.ts";
import { EditedFiles } from "./EditedFiles.tsx";
import { rescueOrphanedEdits } from "./orphanedEdits.ts";
import { askToDiscard } from "../../../ui/Dialog.tsx";
import { later } from "../../bots/AnswerHosts.tsx";
import { myId } from "../../../store/users/session.ts";

const Conflict = later(() => import("../pages/Conflict.tsx"));

createRoot(rescueOrphanedEdits);

/** The messages whose editor has tried to save. Other stored edits aren't the editor's to withdraw. */
const attempted = new Set<string>();

export function MessageEditor(props: { message: Message; onDone: () => void }): JSX.Element {
  const { id, channel_id: channelId, content: original } = props.message;
  const unsaved = () => unsavedEdits[id]?.text;
  const latest = () => props.message.page && { versionId: props.message.page.version_id, text: props.message.content };
  // A page follows the edits of others until the first keystroke.
  const text = () => unsaved() ?? latest()?.text ?? original;
  const base = () => unsavedEdits[id]?.base ?? latest();
  const isOutdated = () => latest() && base()?.versionId !== latest()?.versionId && text().trim() !== props.message.content;
  // Text typed during a request can be saved before that request ends.
  const [runningSaves, setRunningSaves] = createSignal(0);
  const isSaving = () => runningSaves() > 0;
  let editor!: EditorModel;
  // The editor fills its textarea in an effect of its own, which leaves the caret at the end.
  onMount(() => {
    const textarea = editor.textarea();
    textarea.focus();
    queueMicrotask(() => (textarea.scrollTop = textarea.scrollHeight));
  });

  function close(): void {
    if (attempted.delete(id)) withdrawEdit(channelId, id);
    noteWriting(channelId, `edit.${id}`, true, false);
    props.onDone();
    setUnsavedEdit(id, undefined);
  }

  function cancel(): void {
    if (!text().trim() || text() === (base()?.text ?? original)) close();
    else askToDiscard(close);
  }

  async function save(): Promise<void> {
    const { message } = props;
    if (text().trim() === message.content) return close();
    if (!text().trim() && !message.page && !message.attachments.length && !message.sticker_items?.length) {
      attemptDelete(message);
      return close();
    }
    const consent = sawNotice(channelId, `edit.${id}`);
    await editor.loadMembers();
    // Emoticons that were sent as text stay text.
    const converts = emoticons() && convertEmoticons(original) === original;
    const content = (converts ? convertEmoticons(text()) : text()).trim();
    const count = Array.from(content).length;
    const limit = maxMessageLength(message.content);
    if (count > limit) return say(composer.tooLong({ count, limit }), true);
    const submitted = unsaved();
    attempted.add(id);
    storeEdit(id, false);
    try {
      await edit(message, content, consent, base()?.versionId);
    } catch (error) {
      // An edit without a response stays stored with its request.
      storeEdit(id, !(error instanceof Refusal && error.status === 0) || unsaved() !== submitted);
      // The conflict's card explains it.
      if (error instanceof Refusal && error.code === PAGE_CHANGED && isOutdated()) return;
      throw error;
    }
    // Text typed during the request is not saved yet.
    if (unsaved() === submitted) close();
    else if (unsaved() !== undefined && message.page?.editor_id === myId()) continueFromLatest(text());
  }

  function continueFromLatest(value: string): void {
    setUnsavedEdit(id, { channelId, text: value, base: latest() });
    editor.textarea().focus();
  }

  function submit(): void {
    setRunningSaves((count) => count + 1);
    void attempt(save).then(() => setRunningSaves((count) => count - 1));
  }

  const saveButton = () => (
    <button type="button" aria-busy={isSaving() ? "true" : undefined} onClick={submit}>
      {messages.editor.save}
    </button>
  );
  const cancelButton = () => (
    <button type="button" onClick={close}>
      {messages.editor.cancel}
    </button>
  );
  const links = () => (touch() ? [cancelButton(), saveButton()] : messages.editor.keys({ save: saveButton(), cancel: cancelButton() }));
  return (
    <div
      ref={(box) => standInForComposer(channelId, box)}
      class={styles.edit}
      data-saving={isSaving() ? "" : undefined}
      data-stacked={slim() ? "" : undefined}
      data-free
    >
      <Editor
        ref={(model) => (editor = model)}
        frameless={slim()}
        stacked={slim()}
        channel={channels[props.message.channel_id]}
        value={text()}
        attributes={{ "data-edit": "", "aria-label": messages.editor.label }}
        onChange={(value) => {
          noteWriting(channelId, `edit.${id}`, unsaved() !== undefined, true);
          setUnsavedEdit(id, { channelId, text: value, base: base() });
        }}
        multiline={Boolean(props.message.page)}
        onSubmit={submit}
        onKey={(event) => {
          // The message row and the timeline have keys of their own.
          event.stopPropagation();
          if (event.key === "Escape") cancel();
          return event.key === "Escape";
        }}
      />
      <Show when={!isSaving() && isOutdated() && base()}>
        {(started) => <Conflict message={props.message} base={started().text} typed={text()} onContinue={continueFromLatest} />}
      </Show>
      <Show when={props.message.attachments.length && props.message.author.id === myId()}>
        <EditedFiles message={props.message} />
      </Show>
      <p class={props.message.page ? styles.buttons : styles.actions} onMouseDown={keepFocus}>
        <Show when={props.message.page} fallback={links()}>
          <Button onClick={cancel}>{common.cancel}</Button>
          <Button kind="primary" busy={isSaving()} onClick={submit}>
            {pages.share.save}
          </Button>
        </Show>
      </p>
    </div>
  );
}
