// The time since the last message of a thread, in words that follow the clock.
import { createdMs } from "../../core/api/snowflake.ts";
import { ago } from "../../core/time/time.ts";
import type { Channel } from "../../core/api/types.ts";
import { now } from "../../store/time/clock.ts";

const MINUTE_MS = 60_000;

/** Return "3 minutes ago", or "now" for less than a minute. */
export function lastActive(thread: Channel): string {
  const at = createdMs(thread.last_message_id ?? thread.id);
  return ago(now() - at < MINUTE_MS ? now() : at, now());
}
