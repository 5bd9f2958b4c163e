// Lists what one person or bot did lately, and takes all of it back, or a selection.
import { createEffect, createMemo, createSignal, For, type JSX, on, Show } from "solid-js";
import { createResource } from "../../ui/loading/resource.ts";
import { type ActionsQuery, allActions, undoActions } from "../../actions/moderation/undo.ts";
import { reasonOf } from "../../core/api/refusal.ts";
import { createdMs } from "../../core/api/snowflake.ts";
import { stamp } from "../../core/time/time.ts";
import type { Id } from "../../core/api/types.ts";
import { type Action, isBlocked, type Undone } from "../../core/moderation/undo.ts";
import { undo } from "../../i18n/undo.ts";
import { nameIn } from "../../store/guilds/guilds.ts";
import { today } from "../../store/time/clock.ts";
import { Button } from "../../ui/Button.tsx";
import { SelectField, Switch } from "../../ui/Field.tsx";
import { createEntrySignal } from "../../ui/history/entries.ts";
import { attempt } from "../../ui/toast.tsx";
import { ManualChanges } from "./ManualChanges.tsx";
import styles from "./Undo.module.css";
import { UndoEffects } from "./UndoEffects.tsx";
import { Presets } from "../../ui/fields/Presets.tsx";

const text = undo.moderator;
const PERIODS: [string, string][] = [["3600", text.hour], ["86400", text.day], ["", text.whole]];
/** Rows that are drawn at first, and with each "Show more". The selection also has the others. */
const ROWS = 100;

/** `only` is the one person whose actions may be seen. */
export function UndoModerator(props: { guildId: Id; only?: Id }): JSX.Element {
  const [period, setPeriod] = createEntrySignal("undo.period", "3600");
  const [chosen, setChosen] = createEntrySignal("undo.person", "");
  const who = () => props.only ?? chosen();
  const load = (query: ActionsQuery) => allActions(props.guildId, query);
  const seconds = () => Number(period()) || undefined;
  const [everybody, ofEverybody] = createResource(() => !props.only && { seconds: seconds() }, load);
  const [found, ofPerson] = createResource(() => Boolean(who()) && { user_id: who(), seconds: seconds() }, load);
  const error = () => found.error ?? everybody.error;
  const actions = () => (who() && found.state === "ready" ? found().actions : []);
  const manual = () => (who() && found.state === "ready" ? found().manual : []);
  const people = (): [string, string][] => {
    const counts = new Map<Id, number>(chosen() ? [[chosen(), 0]] : []);
    const all = everybody.error ? undefined : everybody.latest;
    for (const { user_id } of all ? [...all.actions, ...all.manual] : []) if (user_id) counts.set(user_id, (counts.get(user_id) ?? 0) + 1);
    const busiest = [...counts].sort((a, b) => b[1] - a[1]);
    return [["", text.choose], ...busiest.map(([id, count]): [string, string] => [id, text.option({ name: nameIn(props.guildId, id), count })])];
  };

  const [spared, setSpared] = createSignal<ReadonlySet<Id>>(new Set());
  const [overwrite, setOverwrite] = createSignal(false);
  const [rows, setRows] = createSignal(ROWS);
  const [result, setResult] = createSignal<Undone>();
  const [busy, setBusy] = createSignal(false);
  createEffect(on([who, period], () => (setSpared(new Set<Id>()), setOverwrite(false), setRows(ROWS), setResult())));
  const possible = createMemo(() => actions().filter((action) => !isBlocked(action)));
  const selected = createMemo(() => possible().filter(({ id }) => !spared().has(id)));
  const collides = () => possible().some(({ effects }) => effects.some(({ outlook }) => outlook === "changed"));
  const select = (some: Action[], on: boolean) => {
    const next = new Set(spared());
    for (const { id } of some) next[on ? "delete" : "add"](id);
    setSpared(next);
  };
  let outcome!: HTMLDivElement;
  const run = async () => {
    setBusy(true);
    await attempt(async () => setResult(await undoActions(props.guildId, selected().map(({ id }) => id), overwrite() && collides())));
    setOverwrite(false);
    await Promise.all([ofPerson.refetch(), ofEverybody.refetch()]);
    setBusy(false);
    outcome.focus();
  };
  const loading = () => found.loading || everybody.loading;
  const empty = () => (who() ? !actions().length : people().length === 1);

  return (
    <>
      <Show when={!props.only}>
        <p class="soft">{text.intro}</p>
      </Show>
      <div class={styles.filters}>
        <Show when={!props.only}>
          <SelectField label={text.person} options={people()} value={chosen()} onChange={(event) => setChosen(event.currentTarget.value)} />
        </Show>
        <Presets label={text.period} options={PERIODS} value={period()} onChange={setPeriod} />
      </div>
      <Show when={error()}>
        <p class="bad" role="alert">
          {reasonOf(error())}
        </p>
      </Show>
      <div ref={outcome} class={styles.outcome} role="status" tabindex="-1">
        <Show when={result()}>
          {(done) => (
            <>
              <b>{text.done({ count: done().undone.length })}</b>
              <Show when={done().left.length}>
                <p>{text.left({ count: done().left.length })}</p>
              </Show>
            </>
          )}
        </Show>
      </div>
      <Show when={manual().length}>
        <ManualChanges entries={manual()} guildId={props.guildId} />
      </Show>
      <Show when={!error() && empty()}>
        <p class="soft">{loading() ? "…" : text.none}</p>
      </Show>
      <Show when={actions().length}>
        <Show when={collides()}>
          <Switch label={text.overwrite} hint={text.overwriteHint} checked={overwrite()} onChange={setOverwrite} />
        </Show>
        <div>
          <label class={styles.all}>
            <span class={styles.box}>
              <input
                type="checkbox"
                disabled={!possible().length}
                checked={selected().length > 0 && selected().length === possible().length}
                onChange={(event) => select(possible(), event.currentTarget.checked)}
              />
            </span>
            {text.all({ count: actions().length })}
          </label>
          <ul class={styles.actions}>
            <For each={actions().slice(0, rows())}>
              {(action) => (
                <li>
                  <label class={styles.box}>
                    <input
                      type="checkbox"
                      aria-labelledby={`action-${action.id}`}
                      disabled={isBlocked(action)}
                      checked={!isBlocked(action) && !spared().has(action.id)}
                      onChange={(event) => select([action], event.currentTarget.checked)}
                    />
                  </label>
                  <UndoEffects action={action} guildId={props.guildId} id={`action-${action.id}`}>
                    <p class="soft small">{stamp(createdMs(action.id), today())}</p>
                  </UndoEffects>
                </li>
              )}
            </For>
          </ul>
          <Show when={actions().length > rows()}>
            <Button onClick={() => setRows(rows() + ROWS)}>{undo.more}</Button>
          </Show>
        </div>
        <div class={styles.bar}>
          <Button kind="primary" busy={busy()} disabled={!selected().length} onClick={() => void run()}>
            {text.run({ count: selected().length })}
          </Button>
        </div>
      </Show>
    </>
  );
}
