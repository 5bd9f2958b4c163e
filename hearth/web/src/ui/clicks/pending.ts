// Keeps a button busy until the work that its click started has ended.
import { type Accessor, createComputed, createSignal, on } from "solid-js";
import { repeaterOf } from "./controls.ts";

/** The latest click or submission, and what makes its button wait. */
let activation: { event: Event; wait: (work: Promise<unknown>) => void } | undefined;

/** Keep the button whose click is being handled busy until `work` settles. Outside a click, this does nothing. */
export function holdButton<T>(work: Promise<T>): Promise<T> {
  if (activation && activation.event.eventPhase !== Event.NONE) activation.wait(work);
  return work;
}

const commandOf = (button: Element): string => `${button.getAttribute("aria-pressed")} ${button.textContent}`;

/**
 * Return whether a button's work is pending, and a function for its clicks.
 *
 * The wait ends when `command` changes, such as from Start to Stop or from off to on.
 */
export function createPending(command: Accessor<unknown>): [Accessor<boolean>, (click: MouseEvent) => void] {
  const [pending, setPending] = createSignal<Promise<unknown>>();
  createComputed(on(command, () => setPending(undefined), { defer: true }));

  function noteClick(click: MouseEvent): void {
    const button = click.currentTarget as HTMLButtonElement;
    if (repeaterOf(button)) return;
    const { form } = button;
    const clicked = commandOf(button);

    function wait(work: Promise<unknown>): void {
      if (commandOf(button) !== clicked) return;
      const end = () => void setPending((latest) => (latest === work ? undefined : latest));
      void setPending(work);
      work.then(end, end);
      // With other input, the next click is no repeat.
      form?.addEventListener("input", end, { once: true });
    }

    activation = { event: click, wait };
    if (button.type === "submit")
      form?.addEventListener("submit", (event) => (activation = { event, wait }), { once: true, capture: true });
  }

  return [() => pending() !== undefined, noteClick];
}
