// Hides a file that its sender marked as a spoiler, until the reader asks for it.
import { createSignal, type JSX, Show } from "solid-js";
import { fileName, isSpoiler } from "../../../core/messages/media/files.ts";
import type { Attachment } from "../../../core/api/types.ts";
import { files as text } from "../../../i18n/files.ts";
import { Icon } from "../../../ui/Icon.tsx";
import styles from "./Attachments.module.css";

export function Spoiler(props: { file: Attachment; children: JSX.Element }): JSX.Element {
  const [revealed, setRevealed] = createSignal(false);
  return (
    <Show when={isSpoiler(props.file) && !revealed()} fallback={props.children}>
      <button type="button" class={styles.hidden} onClick={() => setRevealed(true)}>
        <Icon name="eye" />
        <span class="cut">{text.spoiler({ name: fileName(props.file) })}</span>
        <b>{text.show}</b>
      </button>
    </Show>
  );
}
