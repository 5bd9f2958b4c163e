// A moderator's changes that a revert leaves in place.
import { createSignal, For, type JSX, Show } from "solid-js";
import type { AuditEntry, Id } from "../../core/api/types.ts";
import { undo as text } from "../../i18n/undo.ts";
import { deedOf, linesOf } from "../../parts/moderation/auditWords.ts";
import { nameIn } from "../../store/guilds/guilds.ts";
import { Button } from "../../ui/Button.tsx";
import styles from "./Undo.module.css";

const FIRST_ROWS = 5;
const MORE_ROWS = 100;

export function ManualChanges(props: { entries: AuditEntry[]; guildId: Id }): JSX.Element {
  const [rows, setRows] = createSignal(FIRST_ROWS);
  const values = (entry: AuditEntry) =>
    linesOf(entry, props.guildId).map((line) => `${line.what}: ${[line.was, line.is].filter(Boolean).join(" → ")}`);
  return (
    <section class={styles.outcome} aria-label={text.moderator.manual}>
      <p>
        <b>{text.moderator.manual}</b>
      </p>
      <p class="soft small">{text.moderator.manualHint}</p>
      <For each={props.entries.slice(0, rows())}>
        {(entry) => (
          <div class={styles.effects}>
            <p>{deedOf(entry, props.guildId, nameIn(props.guildId, entry.user_id ?? ""))}</p>
            <p class="soft small">{values(entry).join(" · ")}</p>
          </div>
        )}
      </For>
      <Show when={props.entries.length > rows()}>
        <Button onClick={() => setRows(rows() + MORE_ROWS)}>{text.more}</Button>
      </Show>
    </section>
  );
}
