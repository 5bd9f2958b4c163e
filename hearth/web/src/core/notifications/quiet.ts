// Quiet hours, as the server reads them too.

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
  const options = { year: "numeric", month: "numeric", day: "numeric", hour: "2-digit", minute: "2-digit", hourCycle: "h23" } as const;
  let format: Intl.DateTimeFormat;
  try {
    format = new Intl.DateTimeFormat("en", { ...options, timeZone });
  } catch {
    format = new Intl.DateTimeFormat("en", { ...options, timeZone: "UTC" });
  }
  const parts = Object.fromEntries(format.formatToParts(wallMs).map((part) => [part.type, part.value]));
  const date = new Date(Date.UTC(Number(parts.year), Number(parts.month) - 1, Number(parts.day)));
  return [(date.getUTCDay() + 6) % 7, `${parts.hour}:${parts.minute}`];
}
