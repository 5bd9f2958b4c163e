// The files of a message that is being edited, each with a button that removes it.
import { For, type JSX } from "solid-js";
import { editAttachments } from "../../../actions/messages/messages.ts";
import type { Attachment, Message } from "../../../core/api/types.ts";
import { fileName } from "../../../core/messages/media/files.ts";
import { attachmentEditor } from "../../../i18n/attachmentEditor.ts";
import { composer } from "../../../i18n/composer.ts";
import { IconButton } from "../../../ui/Button.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import { confirm } from "../../shell/dialogs.ts";
import { attemptDelete } from "../messageMenu.ts";
import styles from "./EditedFiles.module.css";

const text = attachmentEditor.remove;

function askToRemove(message: Message, file: Attachment): void {
  const kept = () => message.attachments.filter(({ id }) => id !== file.id).map(({ id }) => ({ id }));
  // A message can't be empty.
  if (!kept().length && !message.content && !message.sticker_items?.length) return attemptDelete(message);
  confirm({
    title: text.title({ name: fileName(file) }),
    text: text.text,
    action: text.action,
    // A removal writes nothing new, so the message keeps its consent to the public archive.
    run: () => editAttachments(message, kept(), true),
  });
}

export function EditedFiles(props: { message: Message }): JSX.Element {
  return (
    <div class={styles.files}>
      <For each={props.message.attachments}>
        {(file) => (
          <div class={styles.file}>
            <Icon name="clip" size={16} />
            <bdi class="cut">{fileName(file)}</bdi>
            <IconButton
              icon="trash"
              size={16}
              label={composer.files.remove({ name: fileName(file) })}
              onClick={() => askToRemove(props.message, file)}
            />
          </div>
        )}
      </For>
    </div>
  );
}
