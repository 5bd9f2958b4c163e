// The entries that a list field will save.
import { For, type JSX, Show } from "solid-js";
import { common } from "../../i18n/common.ts";
import styles from "./ListPreview.module.css";

const MAX_SHOWN = 30;

/** Shows the end of a long list, where people add to it. */
export function ListPreview(props: { entries: string[] }): JSX.Element {
  return (
    <Show when={props.entries.length}>
      <p class={styles.preview}>
        {common.entries({ count: props.entries.length })}
        {props.entries.length > MAX_SHOWN && " …"}
        <For each={props.entries.slice(-MAX_SHOWN)}>{(entry) => <bdi>{entry}</bdi>}</For>
      </p>
    </Show>
  );
}

/** Paste lines as separate entries. A one-line input would join them with spaces. */
export function pasteAsList(event: ClipboardEvent & { currentTarget: HTMLInputElement }): void {
  const lines =
    event.clipboardData
      ?.getData("text/plain")
      .trim()
      .split(/[\r\n]+/) ?? [];
  if (lines.length < 2) return;
  event.preventDefault();
  const input = event.currentTarget;
  input.setRangeText(lines.join(", "), input.selectionStart ?? 0, input.selectionEnd ?? 0, "end");
  input.dispatchEvent(new Event("input", { bubbles: true }));
}
