// A banner while there is no connection, with the number of messages that wait.
import { createEffect, createMemo, createRoot, createSignal, type JSX, onCleanup, Show } from "solid-js";
import { serverNow } from "../../core/time/serverClock.ts";
import { sinceWhen } from "../../core/time/time.ts";
import { shell } from "../../i18n/shell.ts";
import { outbox } from "../../store/messages/outbox.ts";
import { seemsConnected, session } from "../../store/users/session.ts";
import { today } from "../../store/time/clock.ts";
import { showOutage } from "../../ui/loading/failures.ts";
import styles from "./Connection.module.css";
import { BannerSlot } from "./Banners.tsx";

/** Shorter interruptions are not shown. */
const GRACE_MS = 1500;

const text = shell.connection;

/** Whether the interruption is shown. Each channel has a banner of its own, and all change at the same time. */
const late = createRoot(() => {
  const [late, setLate] = createSignal(false);
  const there = createMemo(seemsConnected);
  createEffect(() => {
    // `LoadStatus` names the true cause.
    if (there() || session.needsProxyLogin) return setLate(false);
    // The monitor has already waited.
    if (session.isSilent) return setLate(true);
    const timer = setTimeout(() => setLate(true), GRACE_MS);
    onCleanup(() => clearTimeout(timer));
  });
  return late;
});

export function Connection(): JSX.Element {
  return (
    <div class={styles.line} role="status" data-connection={session.connection}>
      <Show when={late()} fallback={<span class="unseen">{seemsConnected() ? text.connected : text.reconnecting}</span>}>
        <BannerSlot kind="connection">
          <OfflineBanner />
        </BannerSlot>
      </Show>
    </div>
  );
}

export function OfflineBanner(): JSX.Element {
  const since = () => sinceWhen(session.lostAt ?? serverNow(), today());
  createEffect(() => late() && showOutage());
  const waiting = () => outbox.filter((one) => !one.failed).length;
  return (
    <Show when={late()}>
      <p class={styles.banner}>
        <i aria-hidden="true" />
        {navigator.onLine ? text.silent : ""} {text.offline({ time: since() })} {waiting() ? text.waiting({ count: waiting() }) : ""}
      </p>
    </Show>
  );
}
