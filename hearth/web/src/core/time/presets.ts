// The presets of date fields. Values have the fields' format: local time, without a zone.
import { fieldTime } from "./fields.ts";

const HOUR_MS = 3_600_000;
const START_TIMES = ["12:00", "18:00", "19:00", "20:00"];

/** Return today and the next six days. */
export function nextDays(nowMs: number): string[] {
  // Noon exists on every day, and some days don't have 24 hours.
  return Array.from({ length: 7 }, (_, days) => fieldTime(new Date(nowMs).setHours(24 * days + 12)).slice(0, 10));
}

/** Move a start to another day. If its time has passed there, return the next full hour. */
export function moveToDay(start: string, day: string, nowMs: number): string {
  const moved = day + start.slice(10);
  return Date.parse(moved) > nowMs ? moved : fieldTime(new Date(nowMs + HOUR_MS).setMinutes(0));
}

/** Return the same clock time one day later, also across a change of daylight saving. */
export const nextDay = (start: string): string =>
  fieldTime(new Date(`${start.slice(0, 10)}T12:00`).setHours(36)).slice(0, 10) + start.slice(10);

/** Return the usual starts that are still to come on the day of `start`. */
export function startTimes(start: string, nowMs: number): string[] {
  return START_TIMES.map((time) => start.slice(0, 11) + time).filter((value) => Date.parse(value) > nowMs);
}

/** Return the day some months after `start`, or the last day of a month that is too short. */
export function monthsAfter(start: string, months: number): string {
  const from = new Date(start);
  const last = new Date(from.getFullYear(), from.getMonth() + months + 1, 0, 12);
  return fieldTime(last.setDate(Math.min(from.getDate(), last.getDate()))).slice(0, 10);
}
