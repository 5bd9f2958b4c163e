// Poll answers that are times. The text is the time's only copy, so bots, exports and readers can't disagree about it.
import type { Poll } from "./polls.ts";

export const WEEK_HOURS = 168;

const WEEKDAYS = ["Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"];
const TIME = /^\w{3} (\d{4}-\d\d-\d\d) (\d\d:\d\d) \(UTC([+-]\d\d:\d\d)\)$/;

/** Return the answer for a time, in the author's zone: "Sat 2027-01-16 19:00 (UTC+01:00)". */
export function timeAnswer(ms: number, offsetMinutes = -new Date(ms).getTimezoneOffset()): string {
  const wall = new Date(ms + offsetMinutes * 60_000);
  const offset = (offsetMinutes < 0 ? "-" : "+") + new Date(Math.abs(offsetMinutes) * 60_000).toISOString().slice(11, 16);
  return `${WEEKDAYS[wall.getUTCDay()]} ${wall.toISOString().slice(0, 16).replace("T", " ")} (UTC${offset})`;
}

/** Return the time that an answer states. One with a wrong weekday or an impossible date is plain text. */
export function answerMs(text = ""): number | undefined {
  const [, day, clock, offset] = TIME.exec(text) ?? [];
  const ms = Date.parse(`${day}T${clock}${offset}`);
  const offsetMinutes = (Date.parse(`${day}T${clock}Z`) - ms) / 60_000;
  return day && !Number.isNaN(ms) && timeAnswer(ms, offsetMinutes) === text ? ms : undefined;
}

/** Return the times to come that have the most votes, earliest first. Past ones can't become an event. */
export function leadingTimes(poll: Poll, nowMs: number): number[] {
  const coming = poll.answers.flatMap(({ answer_id: id, poll_media: media }) => {
    const ms = answerMs(media.text);
    const count = poll.results?.answer_counts.find((one) => one.id === id)?.count;
    return ms && ms > nowMs && count ? [{ ms, count }] : [];
  });
  const most = Math.max(...coming.map(({ count }) => count));
  return coming
    .filter(({ count }) => count === most)
    .map(({ ms }) => ms)
    .sort((a, b) => a - b);
}

/** Return a date poll's default duration in hours: a week, or until its first time if that is sooner. */
export function defaultHours(times: number[], nowMs: number): number {
  const untilFirst = Math.floor((Math.min(...times) - nowMs) / 3_600_000);
  return Math.max(1, Math.min(WEEK_HOURS, untilFirst));
}
