// The buttons "Interested" and "Can't go", for an event and for one date of a series.
import { createSignal, type JSX, Show } from "solid-js";
import { attend, attendDate, listDates } from "../../../actions/community/planned.ts";
import { type Occurrence, type Planned, Rsvp } from "../../../core/community/planned.ts";
import { events as text } from "../../../i18n/events.ts";
import { Button } from "../../../ui/Button.tsx";
import { below, Menu, type Spot } from "../../../ui/Menu.tsx";
import styles from "./Events.module.css";
import { answer, whenOf } from "./words.ts";

interface Props {
  event: Planned;
  /** Sends a change, and loads the event again. */
  run: (work: () => Promise<unknown>) => void;
}

export function RsvpButtons(props: Props): JSX.Element {
  const { event } = props;
  const [menu, setMenu] = createSignal<Spot | null>(null);
  const send = (work: () => Promise<unknown>) => props.run(() => answer(event, work));
  const attends = () => event.user_rsvp?.response === Rsvp.INTERESTED;
  const declines = () => event.user_rsvp?.response === Rsvp.CANT_GO;
  const declinesOnce = () => event.occurrence_rsvp?.response === Rsvp.CANT_GO;
  const asks = () => !!event.recurrence_rule && !declines() && !declinesOnce();
  const answerNextDate = async (response: number | null) => {
    const next = (await listDates(event)).find(
      (date) => date.scheduled_start_time === event.scheduled_start_time && !date.is_canceled,
    );
    if (!next) throw new Error(text.gone);
    await attendDate(event, next.event_exception_id, response);
  };
  const decline = (button: HTMLElement) => {
    // On a series, nobody should have to guess how many dates a click declines.
    if (asks()) setMenu(below(button));
    else if (declinesOnce()) send(() => answerNextDate(null));
    else send(() => attend(event, declines() ? null : Rsvp.CANT_GO));
  };
  const items = () => [
    { text: text.onlyDate({ date: whenOf(event) }), run: () => send(() => answerNextDate(Rsvp.CANT_GO)) },
    { text: text.allDates, run: () => send(() => attend(event, Rsvp.CANT_GO)) },
  ];
  return (
    <>
      <Button
        class={styles.attend}
        icon={attends() ? "check" : "bell"}
        aria-pressed={attends()}
        onClick={() => send(() => attend(event, attends() ? null : Rsvp.INTERESTED))}
      >
        {attends() ? text.attending : text.attend}
      </Button>
      <Button
        class={styles.decline}
        icon={declines() || declinesOnce() ? "close" : undefined}
        aria-pressed={declines() || declinesOnce()}
        aria-haspopup={asks() ? "menu" : undefined}
        onClick={(click) => decline(click.currentTarget)}
      >
        {declinesOnce() ? text.declinedOnce : text.decline}
      </Button>
      <Show when={menu()}>{(at) => <Menu label={text.decline} at={at()} items={items()} onClose={() => setMenu(null)} />}</Show>
    </>
  );
}

export function DateRsvpButtons(props: Props & { date: Occurrence }): JSX.Element {
  const toggle = (response: number, isPressed: boolean) => {
    // One date can't be left unanswered if its series has an answer, so it gets the opposite one.
    const released = props.event.user_rsvp?.response === response ? 1 - response : null;
    props.run(() =>
      answer(props.event, () => attendDate(props.event, props.date.event_exception_id, isPressed ? released : response)),
    );
  };
  return (
    <>
      <Button
        class={styles.attend}
        kind="quiet"
        icon={props.date.attends ? "check" : undefined}
        aria-pressed={props.date.attends}
        onClick={() => toggle(Rsvp.INTERESTED, props.date.attends)}
      >
        {text.attend}
      </Button>
      <Button
        class={styles.decline}
        kind="quiet"
        icon={props.date.declines ? "close" : undefined}
        aria-pressed={props.date.declines}
        onClick={() => toggle(Rsvp.CANT_GO, props.date.declines)}
      >
        {text.decline}
      </Button>
    </>
  );
}
