// Scheduled events: their types, and the rules of repetition that the form offers.
import type { Id, User } from "../api/types.ts";
import { timeZone } from "../time/time.ts";
import { wallClock } from "../time/zones.ts";

export const Where = { STAGE: 1, VOICE: 2, ELSEWHERE: 3 } as const;
export const Status = { SCHEDULED: 1, ACTIVE: 2, COMPLETED: 3, CANCELED: 4 } as const;
export const Rsvp = { CANT_GO: 0, INTERESTED: 1 } as const;
const Frequency = { YEARLY: 0, MONTHLY: 1, WEEKLY: 2, DAILY: 3 } as const;

export interface Rule {
  start: string;
  end?: string | null;
  frequency: number;
  interval?: number;
  by_weekday?: number[] | null;
  by_n_weekday?: { n: number; day: number }[] | null;
  by_month?: number[] | null;
  by_month_day?: number[] | null;
  time_zone?: string;
}

export interface Planned {
  id: Id;
  guild_id: Id;
  channel_id: Id | null;
  creator_id: Id | null;
  name: string;
  description: string | null;
  image: string | null;
  scheduled_start_time: string;
  scheduled_end_time: string | null;
  status: number;
  entity_type: number;
  entity_metadata: { location: string } | null;
  recurrence_rule: Rule | null;
  /** The rest are in replies only. */
  creator?: User;
  user_count?: number;
  declined_count?: number;
  user_rsvp?: { response: number } | null;
  /** The person's own answer for the next date of a series. */
  occurrence_rsvp?: { response: number };
}

/** One date of a series. */
export interface Occurrence {
  event_exception_id: Id;
  original_scheduled_start_time: string;
  scheduled_start_time: string;
  scheduled_end_time: string | null;
  is_canceled: boolean;
  has_exception: boolean;
  attends: boolean;
  declines: boolean;
}

export const RHYTHMS = ["never", "daily", "weekdays", "weekly", "fortnightly", "monthlyWeekday", "monthlyLastWeekday", "monthlyDay", "monthlyLastDay", "yearly"] as const;
/** Only bots create `custom` rules. */
export type Rhythm = (typeof RHYTHMS)[number] | "custom";

const WEEKDAYS = [0, 1, 2, 3, 4];
const DAY_MS = 86_400_000;

/** Return the time zone whose days and clock a series follows. A new one gets the reader's. */
export const zoneOf = (rule: Rule | null | undefined): string => (rule ? (rule.time_zone ?? "UTC") : timeZone());

/** Return the number of a `wallClock` day among the same weekdays of its month: 2 for the second Monday. */
export const nthOf = (day: Date) => Math.ceil(day.getUTCDate() / 7) as 1 | 2 | 3 | 4 | 5;

/** Return by how many days the reader's calendar is ahead of that of a series in `zone`, around its date `next`. */
export function dayShift(zone: string, start: Date, next = start): number {
  const aheadMs = wallClock(timeZone(), next.getTime()).getTime() - wallClock(zone, next.getTime()).getTime();
  return Math.floor(((wallClock(zone, start.getTime()).getTime() % DAY_MS) + aheadMs) / DAY_MS);
}

/** Return whether a series with this rhythm can begin at `start`. */
export function canStartOn(rhythm: Rhythm, start: Date, zone = timeZone()): boolean {
  const date = wallClock(zone, start.getTime());
  const daysLeft = new Date(date.getUTCFullYear(), date.getUTCMonth() + 1, 0).getDate() - date.getUTCDate();
  if (rhythm === "monthlyLastWeekday") return daysLeft < 7;
  return rhythm !== "monthlyLastDay" || daysLeft === 0;
}

/** Return the rule of a series that begins at `start`, and follows the days and the clock of `zone`. */
export function ruleOf(rhythm: (typeof RHYTHMS)[number], start: Date, end: Date | null, zone = timeZone()): Rule | null {
  const date = wallClock(zone, start.getTime());
  // Rules count from Monday.
  const day = (date.getUTCDay() + 6) % 7;
  const days = {
    never: null,
    daily: { frequency: Frequency.DAILY },
    weekdays: { frequency: Frequency.DAILY, by_weekday: WEEKDAYS },
    weekly: { frequency: Frequency.WEEKLY, by_weekday: [day] },
    fortnightly: { frequency: Frequency.WEEKLY, interval: 2, by_weekday: [day] },
    monthlyWeekday: { frequency: Frequency.MONTHLY, by_n_weekday: [{ n: nthOf(date), day }] },
    monthlyDay: { frequency: Frequency.MONTHLY, by_month_day: [date.getUTCDate()] },
    monthlyLastWeekday: { frequency: Frequency.MONTHLY, by_n_weekday: [{ n: -1, day }] },
    monthlyLastDay: { frequency: Frequency.MONTHLY, by_month_day: [-1] },
    yearly: { frequency: Frequency.YEARLY, by_month: [date.getUTCMonth() + 1], by_month_day: [date.getUTCDate()] },
  }[rhythm];
  return days && { ...days, start: start.toISOString(), end: end?.toISOString() ?? null, time_zone: zone };
}

/** Return the rhythm that a rule has. */
export function rhythmOf(rule: Rule | null): Rhythm {
  if (!rule) return "never";
  const { frequency, by_weekday, by_n_weekday, by_month, by_month_day } = rule;
  if (frequency === Frequency.DAILY) return !by_weekday ? "daily" : by_weekday.join() === WEEKDAYS.join() ? "weekdays" : "custom";
  if ([by_weekday, by_n_weekday, by_month, by_month_day].some((list) => list && list.length > 1)) return "custom";
  if (by_month_day?.[0] === -1) return frequency === Frequency.MONTHLY ? "monthlyLastDay" : "custom";
  if (by_n_weekday?.[0]?.n === -1) return "monthlyLastWeekday";
  if (frequency === Frequency.WEEKLY) return rule.interval === 2 ? "fortnightly" : "weekly";
  if (frequency === Frequency.MONTHLY) return by_n_weekday ? "monthlyWeekday" : "monthlyDay";
  return "yearly";
}

export function coverUrl(event: Pick<Planned, "id" | "image">): string | undefined {
  return event.image ? `/cdn/guild-events/${event.id}/${event.image}.webp?size=1024` : undefined;
}
