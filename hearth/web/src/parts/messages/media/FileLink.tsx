// A file's card, with its name and size. It saves the file, except that a PDF opens and has a separate download button.
import { type JSX, Show } from "solid-js";
import { bytes } from "../../../core/time/duration.ts";
import { fileName } from "../../../core/messages/media/files.ts";
import type { Attachment } from "../../../core/api/types.ts";
import { files as text } from "../../../i18n/files.ts";
import { Icon } from "../../../ui/Icon.tsx";
import styles from "./Attachments.module.css";
import { fileIcon } from "./fileIcon.ts";
import { pdfUrl } from "./pdf.ts";
import { saveLinkOf } from "./sealed.ts";

/** `note` follows the size. It may say why the file is not shown, or not in full. */
export function FileLink(props: { file: Attachment; note?: string }): JSX.Element {
  const name = () => fileName(props.file);
  const save = () => saveLinkOf(props.file, name());
  const label = () => (
    <>
      <span class={styles.kind}>
        <Icon name={fileIcon(props.file)} size={22} />
      </span>
      <span class={styles.name}>
        <bdi class="cut">{name()}</bdi>
        <span class="soft small">
          {Number.isNaN(props.file.size) ? "" : bytes(props.file.size)}
          <Show when={props.note}> · {props.note}</Show>
        </span>
      </span>
    </>
  );
  const download = () => (
    <a class={styles.file} data-file {...save()}>
      <span class="unseen">{text.download}</span>
      {label()}
      <Icon name="download" size={18} />
    </a>
  );
  return (
    <Show when={pdfUrl(props.file)} fallback={download()}>
      {(url) => (
        <div class={styles.file} data-file>
          <a class={styles.open} href={url()} target="_blank" rel="noreferrer noopener">
            {label()}
          </a>
          <a class={styles.save} aria-label={`${text.download} ${name()}`} data-tip={text.download} {...save()}>
            <Icon name="download" size={18} />
          </a>
        </div>
      )}
    </Show>
  );
}
