// Below an open event: the people who attend or can't go, and the next dates of its series.
import { createSignal, For, Index, type JSX, onMount, Show } from "solid-js";
import { createResource } from "../../../ui/loading/resource.ts";
import { Portal } from "solid-js/web";
import { changeDate, listAttendees, listDates } from "../../../actions/community/planned.ts";
import { createLoadedName } from "../../../actions/users/loadedName.ts";
import type { Id } from "../../../core/api/types.ts";
import { type Occurrence, type Planned, Status } from "../../../core/community/planned.ts";
import { fieldTime } from "../../../core/time/fields.ts";
import { dialogs } from "../../../i18n/dialogs.ts";
import { events } from "../../../i18n/events.ts";
import { nameIn } from "../../../store/guilds/guilds.ts";
import { Button, IconButton } from "../../../ui/Button.tsx";
import { Dialog } from "../../../ui/Dialog.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import { loaded } from "../../../ui/loaded.ts";
import { below, Menu, type MenuItem, type Spot } from "../../../ui/Menu.tsx";
import { sending } from "../../../ui/sending.ts";
import { attempt } from "../../../ui/toast.tsx";
import { Face } from "../../users/Face.tsx";
import { UserButton } from "../../users/UserButton.tsx";
import styles from "./Events.module.css";
import { mayChange, whenOf } from "./words.ts";
import { DateRsvpButtons } from "./Rsvp.tsx";
import { LoadError } from "../../../ui/loading/LoadError.tsx";
import { EndField, StartField } from "./TimeFields.tsx";

const text = events.dates;

/** `loads` changes whenever the event was loaded again. */
export function Details(props: { event: Planned; loads: number; reload: () => Promise<void> }): JSX.Element {
  const { event } = props;
  const creatorName = createLoadedName(() => event.guild_id, () => event.creator_id);
  const [openDateId, setOpenDateId] = createSignal<Id>();
  const [dates] = createResource(() => props.loads, async () => (event.recurrence_rule ? listDates(event) : []));
  const [menu, setMenu] = createSignal<{ at: Spot; date: Occurrence } | null>(null);
  const [moving, setMoving] = createSignal<Occurrence | null>(null);
  const run = (work: () => Promise<unknown>) => void attempt(work).then(props.reload);
  /** Whether a date is under way. Only its end can then change. */
  const isRunning = (date: Occurrence) => event.status === Status.ACTIVE && date.event_exception_id === loaded(dates)?.[0]?.event_exception_id;
  const items = (date: Occurrence): MenuItem[] => {
    const list: MenuItem[] = [];
    if (!date.is_canceled) list.push({ text: text.move, icon: "clock", run: () => setMoving(date) });
    if (isRunning(date)) return list;
    if (date.has_exception) list.push({ text: text.restore, icon: "back", run: () => run(() => changeDate(event, date, null)) });
    if (!date.is_canceled) list.push({ text: text.cancel, icon: "close", bad: true, run: () => run(() => changeDate(event, date, { is_canceled: true })) });
    return list;
  };
  const isOpen = (date: Occurrence) => date.event_exception_id === openDateId();
  let first!: HTMLElement;
  // The button that opened the details is gone.
  onMount(() => first.parentElement?.querySelector<HTMLElement>("button")?.focus());
  return (
    <>
      <section ref={first} class={styles.part}>
        <Show when={creatorName()}>{(name) => <p class="soft small">{events.by({ name: name() })}</p>}</Show>
        <People event={event} loads={props.loads} total={event.user_count} />
        <Show when={event.declined_count}>
          <People declined event={event} loads={props.loads} total={event.declined_count} />
        </Show>
      </section>
      <Show when={loaded(dates)?.length}>
        <section class={styles.part}>
          <h3>{text.title}</h3>
          <ul class={styles.dates}>
            <Index each={loaded(dates)}>
              {(date) => (
                <li>
                  <button
                    type="button"
                    class={styles.date}
                    aria-expanded={isOpen(date())}
                    onClick={() => setOpenDateId(isOpen(date()) ? undefined : date().event_exception_id)}
                  >
                    <Icon name="chevron" size={16} />
                    <Show when={date().is_canceled} fallback={whenOf(date())}>
                      <s class="soft">{whenOf(date())}</s>
                    </Show>{" "}
                    <Show when={date().has_exception}>
                      <span class={styles.mark}>{date().is_canceled ? text.canceled : text.moved}</span>
                    </Show>
                  </button>
                  <Show when={!date().is_canceled}>
                    <DateRsvpButtons event={event} date={date()} run={run} />
                  </Show>
                  <Show when={mayChange(event)}>
                    <IconButton icon="dots" label={events.more({ name: whenOf(date()) })} aria-haspopup="menu" onClick={(click) => setMenu({ at: below(click.currentTarget), date: date() })} />
                  </Show>
                  <Show when={isOpen(date())}>
                    <div class={styles.part}>
                      <People event={event} loads={props.loads} dateId={date().event_exception_id} />
                      <People declined event={event} loads={props.loads} dateId={date().event_exception_id} />
                    </div>
                  </Show>
                </li>
              )}
            </Index>
          </ul>
        </section>
      </Show>
      <Show when={menu()} keyed>
        {({ at, date }) => <Menu label={whenOf(date)} at={at} items={items(date)} onClose={() => setMenu(null)} />}
      </Show>
      <Show when={moving()} keyed>
        {(date) => <Move event={event} date={date} running={isRunning(date)} onClose={() => void (setMoving(null), props.reload())} />}
      </Show>
    </>
  );
}

/** Those who are interested in an event or in one of its dates, or who can't go. */
function People(props: { event: Planned; loads: number; declined?: boolean; dateId?: Id; total?: number }): JSX.Element {
  const { event } = props;
  const [people] = createResource(
    () => props.loads,
    () => listAttendees(event, !!props.declined, props.dateId),
  );
  const unlisted = () => (props.total ?? 0) - (loaded(people)?.length ?? Infinity);
  return (
    <>
      <h3>{props.declined ? events.decliners : events.people}</h3>
      <ul class={styles.people}>
        <For
          each={loaded(people)}
          fallback={
            <li class="soft">
              <LoadError of={people}>{people.loading ? "…" : events.nobody}</LoadError>
            </li>
          }
        >
          {(id) => (
            <li>
              <UserButton id={id} guildId={event.guild_id}>
                <Face id={id} guildId={event.guild_id} size={24} /> <span class="cut">{nameIn(event.guild_id, id)}</span>
              </UserButton>
            </li>
          )}
        </For>
        <Show when={unlisted() > 0 && !people.loading}>
          <li class="soft">{events.others({ count: unlisted() })}</li>
        </Show>
      </ul>
    </>
  );
}

function Move(props: { event: Planned; date: Occurrence; running: boolean; onClose: () => void }): JSX.Element {
  const [start, setStart] = createSignal(fieldTime(props.date.scheduled_start_time));
  const [end, setEnd] = createSignal(fieldTime(props.date.scheduled_end_time));
  const length = () => Date.parse(end()) - Date.parse(start());
  const moveStart = (next: string) => {
    if (!next) return;
    if (length() > 0) setEnd(fieldTime(Date.parse(next) + length()));
    setStart(next);
  };
  const { busy, error, send } = sending(async () => {
    // Without an end of its own, a date follows the length of its series.
    const usual = Date.parse(props.event.scheduled_end_time ?? "") - Date.parse(props.event.scheduled_start_time);
    const scheduled_end_time = end() && length() !== usual ? new Date(end()).toISOString() : null;
    await changeDate(props.event, props.date, { ...(!props.running && { scheduled_start_time: new Date(start()).toISOString() }), scheduled_end_time });
    props.onClose();
  });
  return (
    <Portal>
      <Dialog
        title={text.move}
        intro={text.moveIntro}
        onClose={props.onClose}
        onSubmit={() => void send()}
        cancel
        actions={
          <Button type="submit" kind="primary" busy={busy()}>
            {dialogs.save}
          </Button>
        }
      >
        <StartField disabled={props.running} value={start()} onInput={moveStart} />
        <EndField start={start()} value={end()} error={error()} onInput={setEnd} />
      </Dialog>
    </Portal>
  );
}
