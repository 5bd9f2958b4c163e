// The person's own status, on this device and all others.
import { createEffect, createMemo, createRoot, on } from "solid-js";
import type { Activity, CustomStatus } from "../../core/api/types.ts";
import { apply } from "../../store/index.ts";
import { game } from "../../store/users/game.ts";
import { isAway, mayBeFrozen, watchInput } from "../../store/users/idle.ts";
import { myId, session } from "../../store/users/session.ts";
import { settings } from "../../store/users/settings.ts";
import { isFuture } from "../../store/time/clock.ts";
import { command } from "./session.ts";
import { changeSettings } from "./settings.ts";

export type OwnStatus = "online" | "idle" | "dnd" | "invisible";

export const setStatus = (status: OwnStatus): Promise<void> => changeSettings({ status });

/** Show a text or an emoji with the person's name. Null removes it. */
export const setCustomStatus = (status: CustomStatus | null): Promise<void> => changeSettings({ custom_status: status });

function activityOf(status: CustomStatus): Activity {
  const emoji = status.emoji_name ? { id: status.emoji_id, name: status.emoji_name } : null;
  return { type: 4, name: "custom", state: status.text, emoji };
}

/** Keep the gateway informed of the chosen status, the game and an idle person, also after a new connection. Remove a custom status at its end. */
export function keepStatus(): void {
  let told = false;
  /** The end of the last status that was removed. If the server fails, the next start of the client tries again. */
  let over: string | null = null;
  const expire = (end: string) => {
    // Another device may have set a new status that this page has missed.
    if (over !== end) void changeSettings((old) => (old.custom_status?.expires_at === end ? { custom_status: null } : {})).catch(() => {});
    over = end;
  };
  watchInput();
  createRoot(() => {
    const unexpired = createMemo(() => isFuture(settings.custom_status?.expires_at));
    // A frozen page can't take a game back, and its session lasts for minutes.
    const shownGame = createMemo(() => (mayBeFrozen() ? null : game()));
    createEffect(
      on([() => session.connection === "ready" && session.phase === "in", () => settings.status, () => settings.custom_status, isAway, shownGame, unexpired], ([ready, status, kept, afk, playing]) => {
        if (!ready) return;
        const end = kept?.expires_at;
        const custom = !end || isFuture(end) ? kept : null;
        if (end && !custom) expire(end);
        // A new session has the saved status, but no custom status.
        if (!told && status === "online" && !custom && !afk && !playing) return;
        told = true;
        const activities = custom ? [activityOf(custom)] : [];
        if (playing && status !== "invisible") activities.push(playing);
        command(3, { status, since: 0, activities, afk });
        apply("PRESENCE_UPDATE", { user: { id: myId() }, status: status === "invisible" ? "offline" : status, activities });
      }),
    );
  });
}
