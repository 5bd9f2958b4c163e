// The answers of a new date poll. One at a time has the event form's field and chips.
import { createSignal, Index, type JSX, Show } from "solid-js";
import { nextDay } from "../../../core/time/presets.ts";
import { dayAndTime } from "../../../core/time/time.ts";
import { polls } from "../../../i18n/polls.ts";
import { today } from "../../../store/time/clock.ts";
import { Button, IconButton } from "../../../ui/Button.tsx";
import { StartField } from "../../community/events/TimeFields.tsx";
import styles from "./polls.module.css";

const text = polls.form;

/** `times` are the values of date fields, and never empty. */
export function TimeAnswers(props: { times: string[]; limit: number; onChange: (times: string[]) => void }): JSX.Element {
  const [openIndex, setOpenIndex] = createSignal(props.times.length - 1);
  let list!: HTMLDivElement;
  // The clicked button may be gone. A chip takes the focus, because the field would open a phone's keyboard.
  const open = (index: number) => {
    setOpenIndex(index);
    (list.querySelector<HTMLElement>("input:checked") ?? list.querySelector<HTMLElement>("input[type=radio]"))?.focus();
  };
  const add = () => {
    const latest = props.times.reduce((a, b) => (a > b ? a : b));
    props.onChange([...props.times, nextDay(latest)]);
    open(props.times.length - 1);
    list.lastElementChild?.scrollIntoView({ block: "nearest" });
  };
  const remove = (index: number) => {
    props.onChange(props.times.filter((_, at) => at !== index));
    open(Math.max(0, openIndex() - Number(index <= openIndex())));
  };
  const change = (index: number, time: string) =>
    time && props.onChange(props.times.map((old, at) => (at === index ? time : old)));
  // A poll cannot be edited, so Enter in a field must not post it too early.
  const ignoreEnter = (event: KeyboardEvent) =>
    event.key === "Enter" && event.target instanceof HTMLInputElement && event.preventDefault();
  return (
    <div ref={list} class={styles.answers} onKeyDown={ignoreEnter}>
      <Index each={props.times}>
        {(time, index) => (
          <div class={styles.line} classList={{ [styles.editing as string]: index === openIndex() }}>
            <Show
              when={index === openIndex()}
              fallback={
                <button type="button" class={styles.time} onClick={() => open(index)}>
                  {dayAndTime(Date.parse(time()), today())}
                </button>
              }
            >
              <StartField label={text.answer({ number: index + 1 })} value={time()} onInput={(value) => change(index, value)} />
            </Show>
            <Show when={props.times.length > 1}>
              <IconButton icon="close" label={text.remove({ number: index + 1 })} onClick={() => remove(index)} />
            </Show>
          </div>
        )}
      </Index>
      <Show when={props.times.length < props.limit}>
        <div>
          <Button icon="plus" onClick={add}>
            {text.add}
          </Button>
        </div>
      </Show>
    </div>
  );
}
