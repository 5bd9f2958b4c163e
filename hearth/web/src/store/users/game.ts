// The game that a paired companion reports for this account.
import { createSignal } from "solid-js";
import type { Activity, Id } from "../../core/api/types.ts";
import type { RemoteSignal } from "../../core/voice/remotes/signals.ts";
import type { Reducers } from "../events.ts";

/** The companion repeats its report every 10 seconds, so the game ends soon after a crash. */
const EXPIRY_MS = 25_000;

const [game, setGame] = createSignal<Activity | null>(null, { equals: (a, b) => JSON.stringify(a) === JSON.stringify(b) });
export { game };

let reporter: Id | null = null;
let timer: ReturnType<typeof setTimeout> | undefined;

function endGame(): void {
  reporter = null;
  setGame(null);
}

export const reducers: Reducers = {
  VOICE_REMOTE_SIGNAL({ remote_id, action, activity }: RemoteSignal) {
    // The first computer keeps the status, because two would replace each other with every repeat.
    if (action !== "activity" || (reporter && reporter !== remote_id)) return;
    clearTimeout(timer);
    if (!activity) return endGame();
    reporter = remote_id;
    timer = setTimeout(endGame, EXPIRY_MS);
    const { type = 0, name, details, state, started_at_ms: start } = activity;
    setGame({ type, name, details: details || undefined, state: state || undefined, timestamps: start ? { start } : undefined });
  },
};
