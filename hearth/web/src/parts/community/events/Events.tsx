// The events of a community: their list, one event with its details, and the form on top of both.
import { createEffect, createSignal, type JSX, on, Show } from "solid-js";
import { createStore, reconcile } from "solid-js/store";
import { listEvents } from "../../../actions/community/planned.ts";
import type { Planned } from "../../../core/community/planned.ts";
import { timeZone } from "../../../core/time/time.ts";
import { reasonOf } from "../../../core/api/refusal.ts";
import type { Id } from "../../../core/api/types.ts";
import { events as text } from "../../../i18n/events.ts";
import { mayIn } from "../../../store/guilds/channels.ts";
import { plannedIn } from "../../../store/community/planned.ts";
import { Button } from "../../../ui/Button.tsx";
import { Dialog } from "../../../ui/Dialog.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import { calm } from "../../../ui/loaded.ts";
import { Details } from "./Details.tsx";
import { EventCard } from "./EventCard.tsx";
import { EventForm } from "./EventForm.tsx";
import { Subscribe } from "./Subscribe.tsx";
import { createLoadReporter } from "../../../ui/loading/failures.ts";
import styles from "./Events.module.css";
import { GradualFor } from "../../../ui/Gradual.tsx";

/** While many people answer, the list is loaded again once in this time. */
const FRESH_MS = 2000;

export function Events(props: {
  guildId: Id;
  eventId?: Id;
  create?: boolean;
  startMs?: number;
  onClose: () => void;
}): JSX.Element {
  const { guildId } = props;
  const [openId, setOpenId] = createSignal(props.eventId);
  const [form, setForm] = createSignal<{ event?: Planned; startMs?: number } | null>(
    props.create ? { startMs: props.startMs } : null,
  );
  const [list, setList] = createStore<Planned[]>([]);
  const [error, setError] = createSignal("");
  // Each load counts, so that the details of an event follow it.
  const [loads, setLoads] = createSignal(0);
  const report = createLoadReporter();
  let asked = 0;
  const reload = async () => {
    const own = ++asked;
    try {
      const found = await listEvents(guildId);
      if (own !== asked) return;
      setList(reconcile(found));
      setError("");
      setLoads(own);
      report();
    } catch (failure) {
      setError(reasonOf(failure));
      report(failure, reload);
    }
  };
  const known = calm(() => plannedIn(guildId), FRESH_MS);
  createEffect(on(known, reload));
  const open = () => list.find((one) => one.id === openId());
  const mayCreate = () => mayIn(guildId, "CREATE_EVENTS") || mayIn(guildId, "MANAGE_EVENTS");
  const card = (event: Planned, whole = false) => (
    <EventCard event={event} whole={whole} reload={reload} onOpen={() => setOpenId(event.id)} onEdit={() => setForm({ event })} onLeave={props.onClose} />
  );
  return (
    <>
      <Dialog
        wide
        title={text.title}
        intro={text.zone({ zone: timeZone().replaceAll("_", " ") })}
        onClose={props.onClose}
        onBack={open() ? () => setOpenId() : undefined}
        actions={
          <Show when={!open()}>
            <Subscribe />
            <Show when={mayCreate()}>
              <Button kind="primary" icon="plus" onClick={() => setForm({})}>
                {text.create}
              </Button>
            </Show>
          </Show>
        }
      >
        <Show when={error()}>
          <p class="bad" role="alert">
            {error()}
          </p>
        </Show>
        <Show when={open()} keyed>
          {(event) => (
            <>
              {card(event, true)}
              <Details event={event} loads={loads()} reload={reload} />
            </>
          )}
        </Show>
        <Show when={loads() && !open()}>
          <Show when={openId()}>
            <p class="soft" role="status">
              {text.gone}
            </p>
          </Show>
          <GradualFor
            each={list} step={20}
            fallback={
              <div class={styles.none}>
                <Icon name="calendar" size={40} />
                <p>{text.none}</p>
              </div>
            }
          >
            {(event) => card(event)}
          </GradualFor>
        </Show>
      </Dialog>
      <Show when={form()} keyed>
        {({ event, startMs }) => (
          <EventForm
            guildId={guildId}
            event={event}
            startMs={startMs}
            onSaved={() => void (setForm(null), reload())}
            onClose={() => setForm(null)}
          />
        )}
      </Show>
    </>
  );
}
