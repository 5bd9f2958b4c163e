// Buttons that start a search filter, so that nobody has to know or type its name.
import { createSignal, For, type JSX } from "solid-js";
import type { Kind } from "../../../core/messages/search.ts";
import { search as words } from "../../../i18n/search.ts";
import { Icon } from "../../../ui/Icon.tsx";
import styles from "./Search.module.css";

const COMMON_KINDS = new Set<Kind>(["from", "in", "has", "during"]);

export function FilterChips(props: { kinds: Kind[]; onPick: (kind: Kind) => void }): JSX.Element {
  const [isExpanded, setExpanded] = createSignal(false);
  const chip = (kind: Kind): JSX.Element => (
    <button
      type="button"
      onClick={() => {
        props.onPick(kind);
        setExpanded(false);
      }}
    >
      {words.chips[kind]}
    </button>
  );
  return (
    <div class={styles.chips} role="group" aria-label={words.addFilter}>
      <For each={props.kinds.filter((kind) => COMMON_KINDS.has(kind))}>{chip}</For>
      <button
        type="button"
        aria-label={words.moreFilters}
        aria-expanded={isExpanded()}
        onClick={() => setExpanded(!isExpanded())}
      >
        <Icon name="dots" size={16} />
      </button>
      <For each={props.kinds.filter((kind) => isExpanded() && !COMMON_KINDS.has(kind))}>{chip}</For>
    </div>
  );
}
