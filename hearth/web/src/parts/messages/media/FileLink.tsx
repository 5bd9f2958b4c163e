// A download link with the file's name and size.
import { type JSX, Show } from "solid-js";
import { saveUrl } from "../../../core/api/cdn.ts";
import { bytes } from "../../../core/time/duration.ts";
import { fileName } from "../../../core/messages/media/files.ts";
import type { Attachment } from "../../../core/api/types.ts";
import { files as text } from "../../../i18n/files.ts";
import { Icon } from "../../../ui/Icon.tsx";
import { saveLink } from "../../shell/saveFile.ts";
import styles from "./Attachments.module.css";
import { fileIcon } from "./fileIcon.ts";

/** `note` says why the file is not shown, or not in full. */
export function FileLink(props: { file: Attachment; note?: string }): JSX.Element {
  return (
    <a class={styles.file} {...saveLink(saveUrl(props.file.url), fileName(props.file))}>
      <span class={styles.kind}>
        <Icon name={fileIcon(props.file)} size={22} />
      </span>
      <span class="unseen">{text.download}</span>
      <span class={styles.name}>
        <bdi class="cut">{fileName(props.file)}</bdi>
        <span class="soft small">
          {Number.isNaN(props.file.size) ? "" : bytes(props.file.size)}
          <Show when={props.note}> · {props.note}</Show>
        </span>
      </span>
      <Icon name="download" size={18} />
    </a>
  );
}
