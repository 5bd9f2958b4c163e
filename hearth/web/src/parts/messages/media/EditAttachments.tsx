// Describes or removes a sent message's attachments, or marks them as spoilers.
import { For, type JSX, Show } from "solid-js";
import { createStore } from "solid-js/store";
import { withCurrentUrls } from "../../../actions/messages/media/fileUrls.ts";
import { editAttachments } from "../../../actions/messages/messages.ts";
import { type Attachment, type Id, type Message } from "../../../core/api/types.ts";
import { fileName, isPicture, isSpoiler } from "../../../core/messages/media/files.ts";
import { previewUrl } from "../../../core/messages/media/preview.ts";
import { attachmentEditor as text } from "../../../i18n/attachmentEditor.ts";
import { composer } from "../../../i18n/composer.ts";
import { dialogs } from "../../../i18n/dialogs.ts";
import { messages } from "../../../i18n/messages.ts";
import { Button, IconButton } from "../../../ui/Button.tsx";
import { Dialog } from "../../../ui/Dialog.tsx";
import { Switch, TextField } from "../../../ui/Field.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import { sending } from "../../../ui/sending.ts";
import { attemptDelete } from "../messageMenu.ts";
import styles from "./EditAttachments.module.css";
import { watchNotice } from "../../../store/community/notice.ts";

const THUMBNAIL = { width: 48, height: 48 };

interface Change {
  description?: string;
  spoiler?: boolean;
  removed?: boolean;
}

export function EditAttachments(props: { message: Message; onClose: () => void }): JSX.Element {
  const [changes, setChanges] = createStore<Record<Id, Change>>({});
  const consent = watchNotice(props.message.channel_id);
  const { busy, error, send } = sending(async () => {
    const { message } = props;
    const kept = message.attachments
      .filter(({ id }) => !changes[id]?.removed)
      .map(({ id }) => ({ id, description: changes[id]?.description, is_spoiler: changes[id]?.spoiler }));
    if (!kept.length && !message.content && !message.sticker_items?.length) attemptDelete(message);
    else if (Object.keys(changes).length) await editAttachments(message, kept, consent());
    props.onClose();
  });
  return (
    <Dialog
      title={messages.editAttachments}
      onClose={props.onClose}
      onSubmit={() => void send()}
      cancel
      actions={
        <Button type="submit" kind="primary" busy={busy()}>
          {dialogs.save}
        </Button>
      }
    >
      <For each={props.message.attachments}>
        {(file) => <FileFields file={file} change={changes[file.id] ?? {}} onChange={(change) => setChanges(file.id, change)} />}
      </For>
      <Show when={error()}>
        <p class="bad" role="alert">
          {error()}
        </p>
      </Show>
    </Dialog>
  );
}

function FileFields(props: { file: Attachment; change: Change; onChange: (change: Change) => void }): JSX.Element {
  const name = () => fileName(props.file);
  return (
    <div class={styles.file} role="group" aria-label={name()}>
      <div class={styles.title}>
        <Show when={isPicture(props.file) && !props.file.sealed} fallback={<Icon name="clip" />}>
          <img src={previewUrl(withCurrentUrls(props.file), THUMBNAIL)} alt="" />
        </Show>
        <b class="cut grow">{name()}</b>
        <IconButton
          icon={props.change.removed ? "reply" : "trash"}
          label={(props.change.removed ? text.keep : composer.files.remove)({ name: name() })}
          onClick={() => props.onChange({ removed: !props.change.removed })}
        />
      </div>
      <Show when={!props.change.removed} fallback={<p class="bad small">{text.removed}</p>}>
        <TextField
          label={text.description}
          maxlength="1024"
          value={props.change.description ?? props.file.description ?? ""}
          onInput={(event) => props.onChange({ description: event.currentTarget.value })}
        />
        <Switch
          label={text.spoiler}
          checked={props.change.spoiler ?? isSpoiler(props.file)}
          onChange={(spoiler) => props.onChange({ spoiler })}
        />
      </Show>
    </div>
  );
}
