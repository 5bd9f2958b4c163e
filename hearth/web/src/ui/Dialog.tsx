// A dialog over the page. The browser keeps the focus inside, and returns it afterwards.
// On a phone, it is a bottom sheet or a page, and shows one way back.
import { type ComponentProps, createEffect, createMemo, createSignal, createUniqueId, type JSX, on, onCleanup, onMount, Show } from "solid-js";
import { render } from "solid-js/web";
import { common } from "../i18n/common.ts";
import { unsaved } from "../i18n/unsaved.ts";
import { backCloses } from "./back.ts";
import { Button, IconButton } from "./Button.tsx";
import { isSecondPress } from "./clicks/repeats.ts";
import { coverPage } from "./cover.ts";
import { narrow } from "./media.ts";
import styles from "./Dialog.module.css";
import { onSwipe, slideOut } from "./swipe.ts";
import { holdPage, trackTyping } from "./unsaved/typing.ts";
import { navigation } from "../i18n/navigation.ts";

/** Removes the open question about typed text. */
const [question, setQuestion] = createSignal<() => void>();

/** An action that only closes the dialog, such as Cancel. A phone shows either this or the header's button. */
export function DismissButton(props: ComponentProps<typeof Button>): JSX.Element {
  return <Button {...props} data-dismiss />;
}

/** Ask before typed text is lost. Escape and Enter both keep it, so no repeated key can answer "Discard". */
export function askToDiscard(discard: () => void): () => void {
  question()?.();
  const host = document.body.appendChild(document.createElement("div"));
  const close = () => {
    if (!host.isConnected) return;
    dispose();
    host.remove();
    setQuestion();
  };
  const accept = () => {
    close();
    discard();
  };
  host.addEventListener("keydown", (event) => {
    event.stopPropagation();
    if (event.key !== "Escape") return;
    event.preventDefault();
    if (!event.repeat) close();
  });
  const actions = () => (
    <>
      <DismissButton autofocus onClick={close}>
        {unsaved.keep}
      </DismissButton>
      <Button kind="bad" onClick={accept}>
        {unsaved.discard}
      </Button>
    </>
  );
  const dispose = render(() => <Dialog title={unsaved.title} intro={unsaved.text} actions={actions()} onClose={close} children={null} />, host);
  setQuestion(() => close);
  return close;
}

/** A dialog is open as long as it is rendered. `onClose` must remove it. Escape and Back ask before they lose typed text. */
export function Dialog(props: {
  title: string;
  intro?: JSX.Element;
  children: JSX.Element;
  actions?: JSX.Element;
  onClose: () => void;
  onSubmit?: () => void;
  /** Be wider on a desktop, and a page on a phone. */
  wide?: boolean;
  /** Be a page on a phone instead of a sheet. */
  page?: boolean;
  /** Return from a page inside the dialog. While this is set, Back and Escape call it instead of closing. */
  onBack?: () => void;
  /** Show a Cancel button before the actions. */
  cancel?: boolean;
  /** The fields are restored when the dialog opens again, so closing it loses nothing. */
  keepsDraft?: boolean;
}): JSX.Element {
  const id = createUniqueId();
  let dialog!: HTMLDialogElement;
  let hasText = () => false;
  const isPage = () => Boolean(props.page || props.wide);
  coverPage(() => narrow() || Boolean(props.wide));
  onMount(() => {
    if (!props.keepsDraft) hasText = trackTyping(dialog);
    dialog.showModal();
    onSwipe(dialog, (direction) => (direction === "down" && narrow() && !isPage() ? slideOut(dialog, direction, dismiss) : undefined));
    const first = dialog.querySelector<HTMLElement>("[autofocus]") ?? dialog.querySelector<HTMLElement>(":is(input, textarea, select):not([tabindex=\"-1\"])");
    const selected = first?.matches("[type=radio]") && first.closest("fieldset")?.querySelector<HTMLElement>(":checked");
    (selected || first)?.focus();
  });
  const [ownQuestion, setOwnQuestion] = createSignal<() => void>();
  const dismiss = (proceed?: () => void) => {
    if (!hasText()) return props.onClose();
    const close = askToDiscard(() => {
      props.onClose();
      proceed?.();
    });
    setOwnQuestion(() => close);
  };
  onCleanup(() => {
    hasText = () => false;
    ownQuestion()?.();
    dialog.close();
  });
  // Back has used up the dialog's history entry, so it needs a new one after the question. Other dialogs keep theirs.
  backCloses(createMemo(() => !question() || question() !== ownQuestion()), dismiss);
  const isSubpage = createMemo(() => Boolean(props.onBack));
  backCloses(isSubpage, () => props.onBack?.());
  // The focused element leaves with its page.
  createEffect(on(isSubpage, () => dialog.querySelector("button")?.focus(), { defer: true }));
  holdPage({ hasText: () => hasText(), ask: (proceed, cause) => dismiss(cause === "history" ? undefined : proceed), linksOnly: true });
  let typed = false;
  /** Close by a click beside the dialog, unless that would lose typed text. */
  const beside = (event: PointerEvent) => {
    if (event.target === dialog && !isSecondPress(event) && !typed) props.onClose();
  };
  return (
    <dialog
      ref={dialog}
      class={styles.dialog}
      classList={{ [styles.wide as string]: props.wide ?? false }}
      data-page={isPage() || undefined}
      aria-labelledby={id}
      onCancel={(event) => {
        // A canceled file chooser sends this event too.
        if (event.target !== dialog) return;
        event.preventDefault();
        if (event.cancelable && props.onBack) props.onBack();
        else if (event.cancelable || !hasText()) dismiss();
      }}
      onKeyDown={(event) => {
        // Browsers let a page refuse only the first of two `cancel` events in a row.
        if (event.key !== "Escape" || event.defaultPrevented || event.target.closest("dialog") !== dialog || !hasText()) return;
        event.preventDefault();
        dismiss();
      }}
      onClose={() => {
        // Android's Back gesture sends no key, so the second one does close the dialog.
        if (!dialog.isConnected || !hasText()) return;
        dialog.showModal();
        dismiss();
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
          <Show when={isSubpage()}>
            <IconButton icon="back" class={styles.back} label={navigation.back} onClick={() => props.onBack?.()} />
          </Show>
          <h2 id={id} class="grow">{props.title}</h2>
          <IconButton icon="close" class={styles.close} label={common.close} onClick={() => props.onClose()} />
        </header>
        <Show when={props.intro}>
          <p class={styles.intro}>{props.intro}</p>
        </Show>
        <div class={styles.body}>{props.children}</div>
        <Show when={props.actions}>
          <footer class={styles.foot}>
            <Show when={props.cancel}>
              <DismissButton onClick={() => props.onClose()}>{common.cancel}</DismissButton>
            </Show>
            {props.actions}
          </footer>
        </Show>
      </form>
    </dialog>
  );
}
