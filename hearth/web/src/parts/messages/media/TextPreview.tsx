// The first lines of a text file, with a button that shows more. A search result shows the lines that match.
import { createMemo, createSignal, For, type JSX, Show, useContext } from "solid-js";
import { createBackgroundResource } from "../../../ui/loading/resource.ts";
import { readStart } from "../../../actions/messages/media/attachments.ts";
import { hereUrl } from "../../../core/api/cdn.ts";
import { fileName } from "../../../core/messages/media/files.ts";
import { decodeText, LEGACY_ENCODINGS, legacyEncodingOf, matchingLines } from "../../../core/messages/media/text.ts";
import type { Attachment } from "../../../core/api/types.ts";
import { media } from "../../../i18n/media.ts";
import { Button } from "../../../ui/Button.tsx";
import { loaded } from "../../../ui/loaded.ts";
import { CodeBlock } from "../markup/CodeBlock.tsx";
import { marked } from "../markup/Markdown.tsx";
import { FileLink } from "./FileLink.tsx";
import { MarkerContext } from "./marking.ts";
import { onReconnect } from "./onReconnect.ts";
import styles from "./TextPreview.module.css";

const COLLAPSED_BYTES = 4096;
const EXPANDED_BYTES = 65_536;
const COLLAPSED_LINES = 6;
const COLLAPSED_CHARS = 400;

function excerpt(text: string): string {
  const lines = text.split("\n", COLLAPSED_LINES).join("\n");
  return Array.from(lines).slice(0, COLLAPSED_CHARS).join("");
}

export function TextPreview(props: { file: Attachment; language: string }): JSX.Element {
  const [expanded, setExpanded] = createSignal(false);
  const [encoding, setEncoding] = createSignal(legacyEncodingOf(navigator.language));
  const marker = useContext(MarkerContext);
  const limit = () => Math.min(props.file.size, expanded() || marker() ? EXPANDED_BYTES : COLLAPSED_BYTES);
  const [start, { refetch }] = createBackgroundResource(limit, (maxBytes) => readStart(hereUrl(props.file.url), maxBytes));
  // The first lines stay if loading more of them fails.
  const bytes = createMemo<Uint8Array>((previous) => loaded(start) ?? previous, new Uint8Array());
  const decoded = createMemo(() => decodeText(bytes(), bytes().length < props.file.size, encoding()));
  const text = () => decoded()?.text ?? "";
  const collapsed = createMemo(() => {
    const mark = marker();
    return (mark && matchingLines(text(), mark, COLLAPSED_LINES)) || excerpt(text());
  });
  const shown = () => (expanded() ? text() : collapsed());
  const isWhole = () => bytes().length >= props.file.size && (expanded() || collapsed() === text());
  const note = () => {
    if (start.state === "errored") return media.loadFailed;
    return expanded() && props.file.size > EXPANDED_BYTES ? media.truncated : undefined;
  };
  onReconnect(() => start.state === "errored" && refetch());

  return (
    <div class={styles.card}>
      <Show when={text()}>
        <div
          class={styles.text}
          role="group"
          aria-label={media.contents({ name: fileName(props.file) })}
          tabindex={expanded() ? 0 : undefined}
          data-partial={!isWhole() || undefined}
        >
          <CodeBlock language={props.language} text={shown()} whole>
            {marker() && marked(shown(), marker())}
          </CodeBlock>
        </div>
      </Show>
      <div class={styles.tools}>
        <Show when={decoded()?.isLegacy}>
          <select aria-label={media.encoding} onChange={(event) => setEncoding(event.currentTarget.value)}>
            <For each={Object.keys(LEGACY_ENCODINGS).sort()}>
              {(name) => <option selected={name === encoding()}>{name}</option>}
            </For>
          </select>
        </Show>
        <Show when={expanded() || (text() && !isWhole())}>
          <Button kind="quiet" aria-expanded={expanded()} onClick={() => setExpanded(!expanded())}>
            {expanded() ? media.collapse : media.expand}
          </Button>
        </Show>
      </div>
      <FileLink file={props.file} note={note()} />
    </div>
  );
}
