// A field for a date, a time or both. The browser's own would ignore the reader's clock and date order.
import { createEffect, createMemo, createSignal, createUniqueId, type JSX, on } from "solid-js";
import { fieldMs, fieldText, type FieldType } from "../../core/time/fields.ts";
import { parseField } from "../../core/time/parse.ts";
import { serverNow } from "../../core/time/serverClock.ts";
import { formatter, full, longDate } from "../../core/time/time.ts";
import { dateField as words } from "../../i18n/dateField.ts";
import field from "../../ui/Field.module.css";
import { Frame } from "../../ui/Field.tsx";
import { Icon } from "../../ui/Icon.tsx";
import styles from "./DateField.module.css";

interface Props {
  label: string;
  /** The default is "datetime-local". Values have the format of the browser's field of this type. */
  type?: FieldType;
  value: string;
  min?: string;
  required?: boolean;
  disabled?: boolean;
  error?: string;
  /** Called at each edit, with "" while the text isn't valid. */
  onInput?: (value: string) => void;
  /** Called when an edit ends with a valid value. */
  onChange?: (value: string) => void;
}

export function DateField(props: Props): JSX.Element {
  const id = createUniqueId();
  const type = props.type ?? "datetime-local";
  const textOf = (value: string): string => value && fieldText(type, fieldMs(type, value));
  const example = fieldText(type, new Date(serverNow()).setHours(24 + 16, 30));
  const [text, setText] = createSignal("");
  const [editing, setEditing] = createSignal(false);
  const parsed = createMemo(() => (text().trim() ? parseField(type, text(), serverNow()) : ""));
  let input!: HTMLInputElement;

  function problem(): string {
    const value = parsed();
    if (value === null) return words.unreadable({ example });
    return value && props.min && value < props.min ? words.tooEarly({ date: longDate(fieldMs(type, props.min)) }) : "";
  }
  const valid = (): string => (problem() ? "" : (parsed() ?? ""));
  const error = (): string | undefined => (editing() ? "" : problem()) || props.error;

  /** Say in words how the text was understood. */
  function hint(): string | undefined {
    if (type === "time") return undefined;
    if (!valid()) return words.example({ example });
    const ms = fieldMs(type, valid());
    return type === "date" ? formatter({ dateStyle: "full" }).format(ms) : full(ms);
  }

  function edit(next: string): void {
    setText(next);
    props.onInput?.(valid());
  }

  function finish(): void {
    setEditing(false);
    if (!valid()) return;
    setText(textOf(valid()));
    if (valid() !== props.value) props.onChange?.(valid());
  }

  createEffect(
    on(
      createMemo(() => props.value),
      (value) => value === valid() || setText(textOf(value)),
    ),
  );
  createEffect(() => input.setCustomValidity(problem()));

  return (
    <Frame id={id} label={props.label} hint={hint()} error={error()}>
      <span class={styles.control}>
        <input
          ref={input}
          id={id}
          class={field.input}
          autocomplete="off"
          spellcheck={false}
          maxlength="80"
          required={props.required}
          disabled={props.disabled}
          aria-invalid={error() ? "true" : undefined}
          aria-describedby={error() || hint() ? `${id}-note` : undefined}
          value={text()}
          onInput={(event) => {
            setEditing(true);
            edit(event.currentTarget.value);
          }}
          onChange={finish}
        />
        <Icon name={type === "time" ? "clock" : "calendar"} size={18} />
        {/* An invisible native field lies over the icon, because iOS opens a picker only for a tap on one. Keyboard users type. */}
        <input
          type={type}
          class={styles.picker}
          tabindex="-1"
          aria-hidden="true"
          title={type === "time" ? words.clock : words.calendar}
          min={props.min}
          disabled={props.disabled}
          value={valid()}
          onClick={(event) => event.currentTarget.showPicker()}
          onChange={(event) => {
            edit(textOf(event.currentTarget.value));
            finish();
          }}
        />
      </span>
    </Frame>
  );
}
