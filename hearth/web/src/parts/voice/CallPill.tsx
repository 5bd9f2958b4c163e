// A call's microphone, camera and screen share, above whatever hides the call's usual controls.
import { createSignal, type JSX, onCleanup, Show } from "solid-js";
import { Portal } from "solid-js/web";
import { call as text } from "../../i18n/call.ts";
import { own } from "../../store/voice/voice.ts";
import styles from "./CallPill.module.css";
import { LiveControls } from "./LiveControls.tsx";

/** Asking the page what is on top also covers overlays that know nothing about calls. */
const POLL_INTERVAL_MS = 250;
/** A press on the pill can close the sheet below it. The pill stays for the click. */
const PRESS_MS = 1_000;

/** Return whether a pointer would reach an element. Inert and covered elements fail this test. */
function isReachable(element: Element): boolean {
  const { x, y, width, height } = element.getBoundingClientRect();
  return width > 0 && element.contains(document.elementFromPoint(x + width / 2, y + height / 2));
}

function areControlsInSight(): boolean {
  // A call in full screen fades its controls out. Only video is worth interrupting that for.
  const isFaded = (controls: Element) => Boolean(own.camera ?? own.screen) && controls.closest("[data-idle]") !== null;
  return [...document.querySelectorAll("[data-call-controls]")].some((controls) => !isFaded(controls) && isReachable(controls));
}

/** Return the element outside of which everything is inert. A video in full screen can't show children. */
const topmostHost = (): Element => document.elementFromPoint(0, 0)?.closest(":modal:not(html, video)") ?? document.body;

export function CallPill(): JSX.Element {
  const [host, setHost] = createSignal<Element>();
  let pill: HTMLElement | undefined;
  let pressedAt = -Infinity;
  const update = () => {
    if (document.hidden || (pill?.isConnected && performance.now() - pressedAt < PRESS_MS)) return;
    setHost(areControlsInSight() ? undefined : topmostHost());
    if (!pill?.isConnected || (pill.matches(":popover-open") && isReachable(pill))) return;
    // The layer that was shown last is on top.
    pill.hidePopover();
    pill.showPopover();
  };
  const timer = setInterval(update, POLL_INTERVAL_MS);
  onCleanup(() => clearInterval(timer));
  document.body.toggleAttribute("data-call-pill", true);
  onCleanup(() => document.body.removeAttribute("data-call-pill"));
  return (
    <Show when={host()} keyed>
      {(mount) => (
        <Portal mount={mount} ref={(wrapper) => (wrapper.style.display = "contents")}>
          <section
            ref={(element) => (pill = element)}
            popover="manual"
            class={styles.pill}
            aria-label={text.inCall}
            data-passive
            onPointerDown={() => (pressedAt = performance.now())}
          >
            <span aria-hidden="true">{text.inCall}</span>
            <LiveControls />
          </section>
        </Portal>
      )}
    </Show>
  );
}
