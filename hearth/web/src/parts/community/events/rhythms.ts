// Says how a series repeats. Its days are those of its own time zone, which need not be the reader's.
import { dayShift, nthOf, type Rhythm, rhythmOf, type Rule, zoneOf } from "../../../core/community/planned.ts";
import { formatter } from "../../../core/time/time.ts";
import { wallClock } from "../../../core/time/zones.ts";
import { events } from "../../../i18n/events.ts";

const text = events.form;

/** Return Monday to Friday as the reader's days, which are `shift` days later. */
function describeWeekdays(shift: number): string {
  if (!shift) return events.rhythms.weekdays;
  const names = formatter({ weekday: "short", timeZone: "UTC" });
  // January 1, 2024 was a Monday.
  const nameOf = (day: number) => names.format(Date.UTC(2024, 0, day + shift));
  return events.weekdayRange({ first: nameOf(1), last: nameOf(5) });
}

/** Return the short description of a series whose next date is `next`. */
export function describeRule(rule: Rule, next: Date): string {
  const rhythm = rhythmOf(rule);
  const shift = dayShift(zoneOf(rule), new Date(rule.start), next);
  if (rhythm === "weekdays") return describeWeekdays(shift);
  return events.rhythms[rhythm === "monthlyLastDay" && shift ? "monthlyDay" : rhythm];
}

/** Return a rhythm as an option for a series in `zone` that begins at `start`. */
export function describeRhythm(rhythm: Rhythm, start: Date, zone: string): string {
  const shift = dayShift(zone, start);
  if (rhythm === "weekdays") return describeWeekdays(shift);
  if (rhythm === "weekly" || rhythm === "fortnightly")
    return text[rhythm]({ weekday: formatter({ weekday: "long" }).format(start) });
  const monthly = describeMonthly(rhythm, wallClock(zone, start.getTime()));
  if (!monthly) return events.rhythms[rhythm];
  // The day after the first Monday isn't always the first Tuesday, so these can't be converted.
  return shift ? text.inZone({ rhythm: monthly, zone: zone.replaceAll("_", " ") }) : monthly;
}

function describeMonthly(rhythm: Rhythm, day: Date): string | undefined {
  const weekday = formatter({ weekday: "long", timeZone: "UTC" }).format(day);
  if (rhythm === "monthlyWeekday") return text.nth[nthOf(day)]({ weekday });
  if (rhythm === "monthlyLastWeekday") return text.monthlyLastWeekday({ weekday });
  if (rhythm === "monthlyDay") return text.monthlyDay({ day: day.getUTCDate() });
  return rhythm === "monthlyLastDay" ? events.rhythms[rhythm] : undefined;
}
