// The server writes an alert's times in UTC, for emails and the terminal. See `format_alert_time`.
import { full } from "../../core/time/time.ts";

const UTC_TIME = /(\d{4}-\d\d-\d\d) (\d\d:\d\d)(?::\d\d)? UTC/g;

/** Return a text of the server with its times in the reader's time zone and format. */
export function withLocalTimes(text: string): string {
  return text.replace(UTC_TIME, (written, day: string, time: string) => {
    const wallMs = Date.parse(`${day}T${time}Z`);
    return Number.isNaN(wallMs) ? written : full(wallMs);
  });
}
