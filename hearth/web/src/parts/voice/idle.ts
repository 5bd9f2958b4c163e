// Hides the controls over a video while the user does nothing.
import { type Accessor, createEffect, createSignal, onCleanup } from "solid-js";
import { OPEN } from "../../ui/open.ts";

const IDLE_MS = 3000;

/** Return whether the user has been idle while `enabled` holds. */
export function createIdle(enabled: Accessor<boolean>): Accessor<boolean> {
  const [idle, setIdle] = createSignal(false);
  createEffect(() => {
    if (!enabled()) return;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const wake = () => {
      setIdle(false);
      clearTimeout(timer);
      timer = setTimeout(() => (document.querySelector(OPEN) ? wake() : setIdle(true)), IDLE_MS);
    };
    const onClick = (event: MouseEvent) => {
      // The first tap only reveals the controls: it must not press an invisible button.
      if (idle() && event.detail > 0 && (event.target as Element).closest("[data-idle]")) {
        event.preventDefault();
        event.stopPropagation();
      }
      wake();
    };
    const controller = new AbortController();
    const options = { capture: true, signal: controller.signal };
    for (const type of ["pointermove", "pointerdown", "pointerup"] as const) {
      addEventListener(type, (event) => event.pointerType !== "touch" && wake(), options);
    }
    addEventListener("keydown", wake, options);
    addEventListener("input", wake, options);
    addEventListener("click", onClick, options);
    wake();
    onCleanup(() => {
      controller.abort();
      clearTimeout(timer);
      setIdle(false);
    });
  });
  return idle;
}
