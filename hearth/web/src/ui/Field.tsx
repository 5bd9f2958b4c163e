// Form fields: a label, a control, and a hint or an error.
import { createUniqueId, type JSX, Show, splitProps } from "solid-js";
import { Dynamic } from "solid-js/web";
import styles from "./Field.module.css";
import { ListPreview } from "./fields/ListPreview.tsx";
import { PasswordInput } from "./fields/PasswordInput.tsx";
import { Icon } from "./Icon.tsx";
import { autoGrow } from "./text/autoGrow.ts";

interface Around {
  label: string;
  hint?: string;
  error?: string;
  /** Hide the label; screen readers still read it. */
  plain?: boolean;
  /** How the text of a list field is understood. */
  entries?: string[];
}

export function Frame(props: Around & { id: string; children: JSX.Element }): JSX.Element {
  return (
    <div class={styles.field}>
      <label for={props.id} class={props.plain ? "unseen" : undefined}>{props.label}</label>
      {props.children}
      <Show when={props.error || props.hint}>
        <p id={`${props.id}-note`} class={props.error ? styles.error : styles.hint}>
          {props.error || props.hint}
        </p>
      </Show>
      <ListPreview entries={props.entries ?? []} />
    </div>
  );
}

/** A field for one line of text. */
export function TextField(props: Around & JSX.InputHTMLAttributes<HTMLInputElement>): JSX.Element {
  const id = createUniqueId();
  const [own, rest] = splitProps(props, ["label", "hint", "error", "plain", "entries"]);
  return (
    <Frame {...own} id={id}>
      <Dynamic
        component={props.type === "password" ? PasswordInput : "input"}
        dir={(props.type ?? "text") === "text" || props.type === "search" ? "auto" : undefined}
        {...rest}
        id={id}
        class={styles.input}
        aria-invalid={own.error ? "true" : undefined}
        aria-describedby={own.error || own.hint ? `${id}-note` : undefined}
      />
    </Frame>
  );
}

/** A field for several lines of text. */
export function TextArea(props: Around & JSX.TextareaHTMLAttributes<HTMLTextAreaElement>): JSX.Element {
  const id = createUniqueId();
  const [own, rest] = splitProps(props, ["label", "hint", "error", "plain", "entries"]);
  return (
    <Frame {...own} id={id}>
      <textarea ref={(textarea) => autoGrow(textarea, () => rest.value)} dir="auto" {...rest} id={id} class={styles.input} />
    </Frame>
  );
}

/** A menu of options. */
export function SelectField(
  props: Around & JSX.SelectHTMLAttributes<HTMLSelectElement> & { options: [value: string, text: string][] },
): JSX.Element {
  const id = createUniqueId();
  const [own, rest] = splitProps(props, ["label", "hint", "error", "plain", "options", "value"]);
  return (
    <Frame {...own} id={id}>
      <span class={styles.select}>
        <select {...rest} id={id} class={styles.input}>
          {own.options.map(([value, text]) => (
            <option value={value} selected={value === own.value}>
              {text}
            </option>
          ))}
        </select>
        <Icon name="chevron" size={16} />
      </span>
    </Frame>
  );
}

/** A slider. Parts of its label stand at both ends of the line. */
export function Slider(props: { label: JSX.Element; hint?: string } & JSX.InputHTMLAttributes<HTMLInputElement>): JSX.Element {
  const [own, rest] = splitProps(props, ["label", "hint"]);
  return (
    <label class={styles.slider}>
      <span>{own.label}</span>
      <input {...rest} type="range" />
      <Show when={own.hint}>
        <span class="soft small">{own.hint}</span>
      </Show>
    </label>
  );
}

/** A switch. Screen readers read the label as its name and the hint as its description. */
export function Switch(props: {
  label: string;
  hint?: JSX.Element;
  checked: boolean;
  disabled?: boolean;
  onChange: (on: boolean) => void;
}): JSX.Element {
  const id = createUniqueId();
  return (
    <label class={styles.switch}>
      <span class={styles.words}>
        <span id={id}>{props.label}</span>
        <Show when={props.hint}>
          <span id={`${id}-note`} class={styles.hint}>
            {props.hint}
          </span>
        </Show>
      </span>
      <input
        type="checkbox"
        role="switch"
        aria-labelledby={id}
        aria-describedby={props.hint ? `${id}-note` : undefined}
        checked={props.checked}
        disabled={props.disabled}
        onChange={(event) => props.onChange(event.currentTarget.checked)}
      />
    </label>
  );
}

/** A choice of a few options that are all visible. */
export function Choice<T extends string>(props: {
  label: string;
  value: T;
  options: [value: T, text: string][];
  onChange: (value: T) => void;
  /** Hide the label; screen readers still read it. */
  plain?: boolean;
  /** Show each option on a line of its own, for long or many options. */
  tall?: boolean;
}): JSX.Element {
  const name = createUniqueId();
  return (
    <fieldset class={styles.choice} classList={{ [styles.tall as string]: props.tall ?? false }}>
      <legend class={props.plain ? "unseen" : undefined}>{props.label}</legend>
      <div>
        {props.options.map(([value, text]) => (
          <label>
            <input
              type="radio"
              name={name}
              value={value}
              checked={props.value === value}
              onChange={() => props.onChange(value)}
            />
            <span>{text}</span>
          </label>
        ))}
      </div>
    </fieldset>
  );
}
