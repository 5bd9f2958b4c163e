// Common times or durations, each one tap away.
import { createUniqueId, For, type JSX, Show } from "solid-js";
import styles from "./Presets.module.css";

export type Preset = [value: string, text: string];

interface Props {
  label: string;
  hint?: string;
  /** Hide the label, for presets that fill the field above them. Screen readers still read it. */
  plain?: boolean;
  /** A value that isn't among the options selects none. */
  value: string;
  options: Preset[];
  disabled?: boolean;
  onChange: (value: string) => void;
}

export function Presets(props: Props): JSX.Element {
  const id = createUniqueId();
  let group!: HTMLFieldSetElement;

  function select(value: string): void {
    props.onChange(value);
    // The browser has already moved the selection, but a setting changes only if the server accepts it.
    for (const input of group.querySelectorAll("input")) input.checked = input.value === props.value;
  }

  return (
    <fieldset ref={group} class={styles.presets} disabled={props.disabled} aria-describedby={props.hint && id}>
      <legend classList={{ unseen: props.plain }}>{props.label}</legend>
      <div>
        <For each={props.options.map(([value]) => value)}>
          {(value, index) => (
            <label>
              <input type="radio" name={id} value={value} checked={value === props.value} onChange={() => select(value)} />
              <span>{props.options[index()]?.[1]}</span>
            </label>
          )}
        </For>
      </div>
      <Show when={props.hint}>
        <p id={id} class="soft">
          {props.hint}
        </p>
      </Show>
    </fieldset>
  );
}

/** Keeps a field and the presets that fill it together. */
export const WithPresets = (props: { children: JSX.Element }): JSX.Element => <div class={styles.field}>{props.children}</div>;
