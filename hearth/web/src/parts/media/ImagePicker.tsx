// Shows a picture with buttons to change and remove it.
import { createSignal, type JSX, Show } from "solid-js";
import { reasonOf } from "../../core/refusal.ts";
import { pictures } from "../../i18n/pictures.ts";
import { Button } from "../../ui/Button.tsx";
import { readPicture } from "../../ui/picture.ts";
import styles from "./ImagePicker.module.css";

const LONGEST_PX = 512;
const MOST_BYTES = 700 * 1024;

/** `children` is the present picture. `onChoose` gets the new one as a data URI, or null to remove it. */
export function ImagePicker(props: {
  label: string;
  children: JSX.Element;
  present: boolean;
  disabled?: boolean;
  /** The longest side in pixels, for pictures that are shown larger than an avatar. */
  longestPx?: number;
  aspect?: number;
  square?: boolean;
  onChoose: (data: string | null) => void;
}): JSX.Element {
  const [error, setError] = createSignal("");
  let input!: HTMLInputElement;
  const choose = async () => {
    const file = input.files?.[0];
    input.value = "";
    if (!file) return;
    setError("");
    try {
      props.onChoose(await readPicture(file, props.longestPx ?? LONGEST_PX, MOST_BYTES));
    } catch (failure) {
      setError(reasonOf(failure));
    }
  };
  return (
    <div class={styles.picture}>
      {props.children}
      <div class={styles.buttons}>
        <input ref={input} class="unseen" type="file" accept="image/png,image/jpeg,image/webp,image/gif" tabindex="-1" aria-label={props.label} onChange={() => void choose()} />
        <Button disabled={props.disabled} onClick={() => input.click()}>
          {props.label}
        </Button>
        <Show when={props.present}>
          <Button kind="quiet" disabled={props.disabled} onClick={() => props.onChoose(null)}>
            {pictures.remove}
          </Button>
        </Show>
        <Show when={error()}>
          <p class="bad small" role="alert">
            {error()}
          </p>
        </Show>
      </div>
    </div>
  );
}
