// A block of code with a button to copy it. A long one is folded. Colours arrive once the highlighter is loaded.
import { createMemo, createSignal, For, type JSX, Show } from "solid-js";
import type { Token } from "../../../core/messages/highlighting/tokenize.ts";
import { markup } from "../../../i18n/markup.ts";
import { messages as words } from "../../../i18n/messages.ts";
import { IconButton } from "../../../ui/Button.tsx";
import { copy } from "../../../ui/clipboard.ts";
import styles from "./CodeBlock.module.css";

/** The stylesheet has their height. */
const FOLDED_LINES = 15;

/** `children` replaces the text, for example to mark what a search found. A `whole` block never folds. */
export function CodeBlock(props: { language: string; text: string; whole?: boolean; children?: JSX.Element }): JSX.Element {
  // Each text has its own signal, so that a late result cannot replace an edited text.
  const tokens = createMemo(() => {
    const { language, text } = props;
    const [result, setResult] = createSignal<Token[] | null>();
    if (language && !props.children) {
      import("./highlight.ts")
        .then((module) => module.highlight(text, language))
        .then(setResult, () => {}); // Without colors, code stays readable.
    }
    return result;
  });
  const lines = createMemo(() => props.text.split("\n").length);
  // A fold could hide what a search found.
  const [isOpen, setOpen] = createSignal(Boolean(props.children));
  const isLong = () => !props.whole && lines() > FOLDED_LINES;
  const toggle = (button: Element) => {
    if (!setOpen(!isOpen())) button.scrollIntoView({ block: "nearest" });
  };
  return (
    <pre class={styles.block} dir="ltr" data-language={props.language || undefined}>
      <code tabindex="0" data-scrolls data-folded={isLong() && !isOpen() ? "" : undefined}>
        <Show when={tokens()()} fallback={props.children || props.text}>
          {(all) => <For each={all()}>{([text, kind]) => (kind ? <span data-kind={kind}>{text}</span> : text)}</For>}
        </Show>
      </code>
      <IconButton class={styles.copy} icon="copy" size={16} label={words.markdown.copyCode} tip="above" onClick={() => void copy(props.text)} />
      <Show when={isLong()}>
        <button type="button" class={styles.fold} aria-expanded={isOpen()} onClick={(event) => toggle(event.currentTarget)}>
          {isOpen() ? markup.showLess : markup.showLines({ count: lines() })}
        </button>
      </Show>
    </pre>
  );
}
