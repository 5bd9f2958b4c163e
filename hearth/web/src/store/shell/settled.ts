// Whether the first page is complete. Parts that it does not need load afterwards.
import { createEffect, createMemo, createRoot, createSignal, on, onCleanup } from "solid-js";
import { whenIdle } from "../../core/time/idle.ts";
import { stretches } from "../messages/messages.ts";
import { session } from "../users/session.ts";

/** A page without messages counts as complete after this time. */
const LATE_MS = 1000;

const [late, setLate] = createSignal(false);

const settled = createRoot(() => {
  createEffect(() => {
    if (session.phase === "in") setTimeout(() => setLate(true), LATE_MS);
  });
  return createMemo(() => session.phase === "in" && (late() || Object.keys(stretches).length > 0));
});

/** Whether the first page has been painted, so that parts beside the messages do not delay them. */
const [painted, setPainted] = createSignal(false);
export { painted };
createRoot(() => {
  createEffect(() => {
    if (settled()) requestAnimationFrame(() => setTimeout(() => setPainted(true)));
  });
});

/** Pause before the second attempt to load something. Each further pause is twice as long. */
const AGAIN_MS = 2000;
/** Maximum pause between two attempts. */
const MOST_PAUSE_MS = 300_000;

/** Load something whenever `wanted` holds and the server is connected. After a failure, try again. */
export function whenWanted(wanted: () => boolean, load: () => Promise<unknown>): void {
  const due = createMemo(() => session.connection === "ready" && !session.isSilent && wanted());
  createEffect(
    on(due, (now) => {
      if (!now) return;
      let over = false;
      let timer: ReturnType<typeof setTimeout> | undefined;
      const attempt = (pause: number) =>
        void load().catch(() => {
          if (!over) timer = setTimeout(attempt, pause, Math.min(2 * pause, MOST_PAUSE_MS));
        });
      onCleanup(() => {
        over = true;
        clearTimeout(timer);
      });
      attempt(AGAIN_MS);
    }),
  );
}

/** Load something in a quiet moment after the first page, and again after each log-in. */
export function whenSettled(load: () => Promise<unknown>): void {
  const [loaded, setLoaded] = createSignal(false);
  createEffect(() => settled() || setLoaded(false));
  whenWanted(
    () => settled() && !loaded(),
    async () => {
      await whenIdle();
      await load();
      setLoaded(true);
    },
  );
}
