// Quiet hours, as the server reads them too.
import { wallClock } from "../time/zones.ts";

/** A period that begins on these days; 0 is Monday. If `end` is not after `start`, it ends on the next day. */
export interface QuietHours {
  days: number[];
  start: string;
  end: string;
}

/** Return whether a time lies within quiet hours. Periods follow the clock of the time zone. */
export function isQuiet(hours: QuietHours[], timeZone: string, wallMs: number): boolean {
  if (!hours.length) return false;
  const [day, clock] = localTime(timeZone, wallMs);
  return hours.some(({ days, start, end }) => {
    const begins = days.includes(day) && clock >= start;
    if (start < end) return begins && clock < end;
    return begins || (days.includes((day + 6) % 7) && clock < end);
  });
}

/** Return the day of the week and the time as "22:00". Unknown time zones count as UTC. */
function localTime(timeZone: string, wallMs: number): [day: number, clock: string] {
  const date = wallClock(timeZone, wallMs);
  return [(date.getUTCDay() + 6) % 7, date.toISOString().slice(11, 16)];
}
