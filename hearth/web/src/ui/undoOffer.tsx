// A toast that says what an action did, and offers for ten seconds to take it back.
import { createSignal, type JSX, onCleanup, onMount } from "solid-js";
import { render } from "solid-js/web";
import { pressed } from "../core/shell/keys.ts";
import { undoOffer as text } from "../i18n/undoOffer.ts";
import { attempt } from "./toast.tsx";
import styles from "./undoOffer.module.css";

/** Time for which the offer stays. It waits while the pointer or the focus is on it. */
const OFFER_MS = 10_000;

let withdraw = () => {};

/** Remove the current offer, if there is one. */
export const withdrawUndoOffer = (): void => withdraw();

/** Show `done` with a button that calls `takeBack`. It replaces an earlier offer. Return the function that removes it. */
export function sayWithUndo(done: string, takeBack: () => Promise<unknown>): () => void {
  withdraw();
  const layer = Object.assign(document.createElement("div"), { popover: "manual", className: styles.layer, role: "status" });
  // An open dialog makes everything outside of it inert, so the offer moves into the topmost one.
  const place = () => {
    const host = [...document.querySelectorAll("dialog:modal")].at(-1) ?? document.body;
    if (layer.parentElement === host) return;
    layer.toggleAttribute("data-top", layer.isConnected && host !== document.body);
    host.append(layer);
    layer.showPopover();
  };
  place();
  const dialogs = new MutationObserver(place);
  dialogs.observe(document.body, { subtree: true, childList: true, attributeFilter: ["open"] });
  const end = () => {
    dialogs.disconnect();
    dispose();
    layer.remove();
  };
  const undo = async () => {
    await takeBack();
    end();
  };
  const dispose = render(() => <Offer done={done} undo={undo} end={end} />, layer);
  withdraw = end;
  return end;
}

function Offer(props: { done: string; undo: () => Promise<void>; end: () => void }): JSX.Element {
  const [busy, setBusy] = createSignal(false);
  let offer!: HTMLParagraphElement;
  const undo = async () => {
    if (busy()) return;
    setBusy(true);
    await attempt(props.undo);
    setBusy(false);
  };
  const key = (event: KeyboardEvent) => {
    // In a field with text, the keys undo typing.
    const typed = (event.target as HTMLInputElement).value;
    if (pressed(event) !== "ctrl z" || typed) return;
    event.preventDefault();
    void undo();
  };
  const timer = setInterval(() => busy() || offer.matches(":hover, :focus-within") || props.end(), OFFER_MS);
  onMount(() => addEventListener("keydown", key));
  onCleanup(() => {
    clearInterval(timer);
    removeEventListener("keydown", key);
  });
  return (
    <p ref={offer} class={styles.offer}>
      <span>{props.done}</span>
      <button type="button" aria-keyshortcuts="Control+Z" aria-busy={busy()} onClick={() => void undo()}>
        {text.undo}
      </button>
    </p>
  );
}
