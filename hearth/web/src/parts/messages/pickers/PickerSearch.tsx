// The search field of every picker. On touch screens it waits for a tap, because its focus opens the keyboard.
import { type JSX, onMount, type Ref } from "solid-js";
import { Icon } from "../../../ui/Icon.tsx";
import { touch } from "../../../ui/media.ts";
import styles from "./Picker.module.css";

const MAX_QUERY_LENGTH = 50;

interface Props {
  ref: Ref<HTMLInputElement>;
  label: string;
  /** The element with the results. */
  list: () => HTMLElement;
  /** Enter chooses the first result. Otherwise it only moves there, because choosing sends a message. */
  enterChooses?: boolean;
  onInput: (query: string) => void;
  /** Buttons beside the field. */
  children?: JSX.Element;
}

export function PickerSearch(props: Props): JSX.Element {
  let label!: HTMLLabelElement;
  // The microtask runs after the panel has opened.
  onMount(() => queueMicrotask(() => touch() || label.control?.focus()));

  function goToResults(event: KeyboardEvent): void {
    if (!["Enter", "ArrowDown"].includes(event.key)) return;
    event.preventDefault();
    const first = props.list().querySelector<HTMLElement>("[data-tile]");
    if (event.key === "Enter" && props.enterChooses && !touch())
      first?.dispatchEvent(new MouseEvent("click", { bubbles: true, shiftKey: event.shiftKey }));
    else first?.focus();
  }

  return (
    <div class={styles.top}>
      <label ref={label} class={styles.search}>
        <Icon name="search" size={18} />
        <input
          ref={props.ref}
          type="search"
          dir="auto"
          maxlength={MAX_QUERY_LENGTH}
          placeholder={props.label}
          aria-label={props.label}
          onInput={(event) => props.onInput(event.currentTarget.value)}
          onKeyDown={goToResults}
        />
      </label>
      {props.children}
    </div>
  );
}
