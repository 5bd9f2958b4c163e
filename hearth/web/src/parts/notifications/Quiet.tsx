// Quiet hours: periods of the week, and the people who can still notify.
import { For, Index, type JSX, Show } from "solid-js";
import { changePreferences } from "../../actions/notifications/push.ts";
import type { QuietHours } from "../../core/notifications/quiet.ts";
import { RelationshipType } from "../../core/api/types.ts";
import { clockTime, formatter } from "../../core/time/time.ts";
import { notifications } from "../../i18n/notifications.ts";
import { preferences } from "../../store/notifications/alerts.ts";
import { privateList } from "../../store/guilds/channels.ts";
import { nameIn } from "../../store/guilds/guilds.ts";
import { relationships } from "../../store/users/relationships.ts";
import { Button, IconButton } from "../../ui/Button.tsx";
import { SelectField } from "../../ui/Field.tsx";
import { attempt } from "../../ui/toast.tsx";
import { DateField } from "../shell/DateField.tsx";
import styles from "./notifications.module.css";
import { Presets } from "../../ui/fields/Presets.tsx";
import { fieldMs } from "../../core/time/fields.ts";
import { dateField } from "../../i18n/dateField.ts";

const text = notifications.quiet;

const NIGHT: QuietHours = { days: [0, 1, 2, 3, 4, 5, 6], start: "22:00", end: "07:00" };
const PERIODS = ["22:00 07:00", "00:00 08:00", "09:00 17:00"];
const MONDAY = Date.UTC(2024, 0, 1);
const DAY_MS = 86_400_000;

const change = (next: Parameters<typeof changePreferences>[0]) => void attempt(() => changePreferences(next));

const keyOf = (hours: QuietHours | undefined): string => [hours?.days, hours?.start, hours?.end].join(" ");

export function Quiet(): JSX.Element {
  const hours = () => preferences.quiet_hours;
  /** Change a period, or remove it with null. Another device may have moved it in the list, or removed it. */
  const put = (shownAt: number, next: Partial<QuietHours> | null) => {
    const key = keyOf(hours()[shownAt]);
    change(({ quiet_hours: old }) => {
      const at = keyOf(old[shownAt]) === key ? shownAt : old.findIndex((one) => keyOf(one) === key);
      return { quiet_hours: old.flatMap((one, each) => (each !== at ? one : next ? { ...one, ...next } : [])) };
    });
  };
  const add = () => change((old) => ({ quiet_hours: [...old.quiet_hours, NIGHT] }));
  return (
    <section class={styles.part}>
      <div>
        <h2>{text.title}</h2>
        <p class="soft small">{text.intro}</p>
      </div>
      <Index each={hours()}>
        {(one, at) => <Period hours={one()} onChange={(next) => put(at, next)} onRemove={() => put(at, null)} />}
      </Index>
      <div>
        <Button icon="plus" onClick={add}>
          {text.add}
        </Button>
      </div>
      <Show when={hours().length}>
        <Allowed />
      </Show>
    </section>
  );
}

function Period(props: { hours: QuietHours; onChange: (next: Partial<QuietHours>) => void; onRemove: () => void }): JSX.Element {
  const toggle = (day: number, on: boolean) => {
    const days = [...props.hours.days.filter((one) => one !== day), ...(on ? [day] : [])].sort();
    // Quiet hours without a day are none.
    if (days.length) props.onChange({ days });
    else props.onRemove();
  };
  const clock = (label: string, name: "start" | "end") => (
    <div class={styles.clock}>
      <DateField type="time" required label={label} value={props.hours[name]} onChange={(time) => props.onChange({ [name]: time })} />
    </div>
  );
  return (
    <div class={styles.period}>
      <fieldset class={styles.days}>
        <legend>{text.days}</legend>
        <div>
          <For each={NIGHT.days}>
            {(day) => (
              <label>
                <input type="checkbox" checked={props.hours.days.includes(day)} onChange={(event) => toggle(day, event.currentTarget.checked)} />
                {formatter({ weekday: "short", timeZone: "UTC" }).format(MONDAY + day * DAY_MS)}
              </label>
            )}
          </For>
        </div>
      </fieldset>
      {clock(text.start, "start")}
      {clock(text.end, "end")}
      <IconButton icon="trash" label={text.remove} onClick={() => props.onRemove()} />
      <div class={styles.presets}>
        <Presets
          plain
          label={dateField.presets.time}
          value={`${props.hours.start} ${props.hours.end}`}
          options={PERIODS.map((period) => [period, period.split(" ").map((time) => clockTime(fieldMs("time", time))).join(" – ")])}
          onChange={(period) => props.onChange({ start: period.slice(0, 5), end: period.slice(6) })}
        />
      </div>
    </div>
  );
}

/** People who can notify during quiet hours. Friends and people with a conversation are offered. */
function Allowed(): JSX.Element {
  const allowed = () => preferences.allowed_user_ids;
  const name = (id: string) => nameIn(undefined, id);
  const offered = () => {
    const friends = Object.values(relationships).filter((one) => one.type === RelationshipType.FRIEND).map((one) => one.id);
    const known = new Set([...friends, ...privateList().flatMap((one) => one.recipient_ids ?? [])]);
    return [...known].filter((id) => !allowed().includes(id)).sort((a, b) => name(a).localeCompare(name(b)));
  };
  return (
    <>
      <Show when={offered().length}>
        <SelectField
          label={text.allowed}
          value=""
          options={[["", text.choose], ...offered().map((id): [string, string] => [id, name(id)])]}
          onChange={(event) => {
            const id = event.currentTarget.value;
            event.currentTarget.value = "";
            if (id) change((old) => ({ allowed_user_ids: [...new Set([...old.allowed_user_ids, id])] }));
          }}
        />
      </Show>
      <Show when={allowed().length}>
        <ul class={styles.people} aria-label={text.allowed}>
          <For each={allowed()}>
            {(id) => (
              <li>
                <span class="cut">{name(id)}</span>
                <IconButton icon="close" size={16} label={text.disallow({ name: name(id) })} onClick={() => change((old) => ({ allowed_user_ids: old.allowed_user_ids.filter((one) => one !== id) }))} />
              </li>
            )}
          </For>
        </ul>
      </Show>
    </>
  );
}
