// The files of a message that isn't sent yet.
import { For, type JSX, Show } from "solid-js";
import { countdown } from "../../core/time/duration.ts";
import { files as words } from "../../i18n/files.ts";
import type { Outgoing } from "../../store/messages/outbox.ts";
import { type Upload, uploadsOf } from "../../store/messages/uploads.ts";
import { Icon } from "../../ui/Icon.tsx";
import styles from "./PendingFiles.module.css";

type PendingFile = Pick<Upload, "filename" | "spoken" | "preview"> & { spoiler?: boolean };

/** Return a message's files. Only the tab that uploads them has more than their names. */
export function pendingFiles(message: Outgoing): PendingFile[] {
  const uploads = uploadsOf(message.nonce);
  return uploads.length ? uploads : (message.files ?? []);
}

export const pendingFileName = ({ spoken, filename }: PendingFile): string =>
  spoken ? words.voice.label({ time: countdown(Math.round(spoken.seconds)) }) : filename;

export function PendingFiles(props: { message: Outgoing }): JSX.Element {
  return (
    <For each={pendingFiles(props.message)}>
      {(file) => (
        <p class={styles.file}>
          <Show when={!file.spoiler && file.preview} fallback={<Icon name={file.spoken ? "mic" : "clip"} size={16} />}>
            {(preview) => <img src={preview()} alt="" />}
          </Show>
          <bdi class="cut">{pendingFileName(file)}</bdi>
        </p>
      )}
    </For>
  );
}
