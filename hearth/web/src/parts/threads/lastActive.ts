// The time since the last message of a thread, in words that follow the clock.
import { createSignal } from "solid-js";
import { createdMs } from "../../core/snowflake.ts";
import { ago } from "../../core/time.ts";
import type { Channel } from "../../core/types.ts";

const MINUTE_MS = 60_000;

const [now, setNow] = createSignal(Date.now());
setInterval(() => setNow(Date.now()), MINUTE_MS);

/** Return "3 minutes ago", or "now" for less than a minute. */
export function lastActive(thread: Channel): string {
  const at = createdMs(thread.last_message_id ?? thread.id);
  return ago(now() - at < MINUTE_MS ? now() : at, now());
}
