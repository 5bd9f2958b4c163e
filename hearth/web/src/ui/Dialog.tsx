// A dialog over the page. The browser keeps the focus inside, and returns it afterwards.
import { createUniqueId, type JSX, onCleanup, onMount, Show } from "solid-js";
import { common } from "../i18n/common.ts";
import { backCloses } from "./back.ts";
import { Button, IconButton } from "./Button.tsx";
import styles from "./Dialog.module.css";

/** The second press of a double click on the button that opened the dialog comes within this time. */
const DOUBLE_MS = 500;

/** A dialog is open as long as it is rendered. `onClose` must remove it. */
export function Dialog(props: {
  title: string;
  intro?: JSX.Element;
  children: JSX.Element;
  actions?: JSX.Element;
  onClose: () => void;
  onSubmit?: () => void;
  wide?: boolean;
  /** Show a Cancel button before the actions. */
  cancel?: boolean;
}): JSX.Element {
  const id = createUniqueId();
  let dialog!: HTMLDialogElement;
  onMount(() => {
    dialog.showModal();
    const first = dialog.querySelector<HTMLElement>("[autofocus]") ?? dialog.querySelector<HTMLElement>(":is(input, textarea, select):not([tabindex=\"-1\"])");
    first?.focus();
  });
  onCleanup(() => dialog.close());
  backCloses(() => true, () => props.onClose());
  const opened = performance.now();
  let typed = false;
  /** Close by a click beside the dialog, unless that would lose typed text. */
  const beside = (event: PointerEvent) => {
    const double = performance.now() - opened < DOUBLE_MS;
    if (event.target === dialog && !double && !typed) props.onClose();
  };
  return (
    <dialog
      ref={dialog}
      class={styles.dialog}
      classList={{ [styles.wide as string]: props.wide ?? false }}
      aria-labelledby={id}
      onCancel={(event) => {
        // A canceled file chooser sends this event too.
        if (event.target !== dialog) return;
        event.preventDefault();
        props.onClose();
      }}
      onInput={(event) => {
        typed ||= (event.target as Element).matches("textarea, input:not([type=search], [type=radio], [role=combobox])");
      }}
      onPointerDown={beside}
    >
      <form
        class={styles.inner}
        onSubmit={(event) => {
          event.preventDefault();
          props.onSubmit?.();
        }}
      >
        <header class={styles.head}>
          <h2 id={id}>{props.title}</h2>
          <IconButton icon="close" label={common.close} onClick={() => props.onClose()} />
        </header>
        <Show when={props.intro}>
          <p class={styles.intro}>{props.intro}</p>
        </Show>
        <div class={styles.body}>{props.children}</div>
        <Show when={props.actions}>
          <footer class={styles.foot}>
            <Show when={props.cancel}>
              <Button onClick={() => props.onClose()}>{common.cancel}</Button>
            </Show>
            {props.actions}
          </footer>
        </Show>
      </form>
    </dialog>
  );
}
