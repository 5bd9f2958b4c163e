// The differences between two texts of a page.
import { For, type JSX } from "solid-js";
import { Dynamic } from "solid-js/web";
import type { Id } from "../../../core/api/types.ts";
import { changedPassages } from "../../../core/messages/diff.ts";
import { pages as text } from "../../../i18n/pages.ts";
import { withNames } from "../editor/labels.ts";
import styles from "./pages.module.css";

const TAGS = { same: "span", removed: "del", added: "ins" } as const;

export function Changes(props: { before: string; after: string; guildId?: Id }): JSX.Element {
  const passages = () => changedPassages(withNames(props.before, props.guildId), withNames(props.after, props.guildId));
  return (
    <div class={`${styles.sheet} ${styles.changes}`} role="group" aria-label={text.versions.changes} tabindex="0">
      <For each={passages()}>
        {(runs) => (
          <p dir="auto">
            <For each={runs}>{(run) => <Dynamic component={TAGS[run.kind]}>{run.text}</Dynamic>}</For>
          </p>
        )}
      </For>
    </div>
  );
}
