// A key for talking, with the buttons that change it.
import { createSignal, type JSX, Show } from "solid-js";
import { voiceSettings as text } from "../../i18n/voiceSettings.ts";
import { Button } from "../../ui/Button.tsx";
import styles from "./VoiceSettings.module.css";

/** Return the label of a key: "KeyV" → "V". */
function keyName(code: string): string {
  const names: Record<string, string> = text.key.names;
  const keypad = /^Numpad(.+)/.exec(code)?.[1];
  if (keypad) return text.key.keypad({ key: keypad });
  return names[code] ?? code.replace(/^(Key|Digit)/, "");
}

/** `code` is a `KeyboardEvent.code`, or "" for an optional key that isn't set. */
export function KeyField(props: {
  label: string;
  hint: string;
  code: string;
  isOptional?: boolean;
  onChange: (code: string) => void;
}): JSX.Element {
  const [binding, setBinding] = createSignal(false);
  let changeButton: HTMLButtonElement | undefined;
  const bind = (event: KeyboardEvent) => {
    if (!binding()) return;
    event.preventDefault();
    event.stopPropagation();
    if (event.code !== "Escape" && event.code !== "Tab") props.onChange(event.code);
    setBinding(false);
  };
  const remove = () => {
    changeButton?.focus();
    props.onChange("");
  };
  return (
    <>
      <div class={styles.key} role="group" aria-label={props.label}>
        <span class="grow">
          <span class={styles.label}>{props.label}</span>
          <kbd>{binding() ? text.key.press : keyName(props.code) || text.key.unset}</kbd>
        </span>
        <Show when={props.isOptional && props.code && !binding()}>
          <Button onClick={remove}>{text.key.remove}</Button>
        </Show>
        <Button
          ref={changeButton}
          onClick={() => setBinding(true)}
          onKeyDown={bind}
          onBlur={() => setBinding(false)}
          aria-pressed={binding()}
        >
          {binding() ? text.key.waiting : text.key.change}
        </Button>
      </div>
      <p class="soft small">{props.hint}</p>
    </>
  );
}
