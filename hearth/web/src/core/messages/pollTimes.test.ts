import { expect, test } from "vitest";
import type { Poll } from "./polls.ts";
import { answerMs, defaultHours, leadingTimes, timeAnswer } from "./pollTimes.ts";

const EVENING = Date.parse("2027-01-16T18:00Z");
const DAY_MS = 86_400_000;

test("an answer states its time in the author's zone", () => {
  expect(timeAnswer(EVENING, 60)).toBe("Sat 2027-01-16 19:00 (UTC+01:00)");
  expect(timeAnswer(EVENING, 765)).toBe("Sun 2027-01-17 06:45 (UTC+12:45)");
  expect(timeAnswer(EVENING, -210)).toBe("Sat 2027-01-16 14:30 (UTC-03:30)");
});

test("every time is read back, and no changed text is read as the same time", () => {
  let seed = 7;
  const random = (limit: number) => (seed = (seed * 48_271) % 2_147_483_647) % limit;
  for (let round = 0; round < 2000; round++) {
    const ms = EVENING + random(20_000_000) * 60_000;
    const text = timeAnswer(ms, (random(105) - 48) * 15);
    expect(answerMs(text)).toBe(ms);
    const at = random(text.length);
    const changed = text.slice(0, at) + "0159:- S"[random(8)] + text.slice(at + 1);
    expect(answerMs(changed) === ms).toBe(changed === text);
  }
});

test.each([
  undefined,
  "Saturday",
  "Fri 2027-01-16 19:00 (UTC+01:00)",
  "Tue 2027-02-30 19:00 (UTC+01:00)",
  "Sat 2027-01-16 24:00 (UTC+01:00)",
  "Sat 2027-01-16 19:00 (UTC+99:00)",
  "Sat 2027-01-16 19:00 (UTC+01:00) or later",
])("%s is plain text", (text) => expect(answerMs(text)).toBeUndefined());

test.each([
  ["the winner", [1, 3, 2, 0], -1, [1]],
  ["all of a tie", [3, 1, 3, 0], -1, [0, 2]],
  ["the runner-up if the winner has passed", [3, 1, 2, 0], 0, [2]],
  ["a time if a text has more votes", [1, 0, 0, 5], -1, [0]],
  ["nothing without votes", [0, 0, 0, 0], -1, []],
  ["nothing if all have passed", [1, 1, 1, 0], 2, []],
])("an event takes %s", (_, counts, today, days) => {
  const texts = [...[0, 1, 2].map((day) => timeAnswer(EVENING + day * DAY_MS)), "Never"];
  const poll: Poll = {
    question: { text: "When?" },
    answers: texts.map((text, id) => ({ answer_id: id, poll_media: { text } })),
    expiry: "",
    allow_multiselect: true,
    results: { is_finalized: false, answer_counts: counts.map((count, id) => ({ id, count, me_voted: false })) },
  };
  expect(leadingTimes(poll, EVENING + today * DAY_MS)).toEqual(days.map((day) => EVENING + day * DAY_MS));
});

test("a date poll lasts a week, or until its first time", () => {
  const times = [EVENING + DAY_MS, EVENING];
  const hours = [30, 2.1, 0.01].map((days) => defaultHours(times, EVENING - days * DAY_MS));
  expect(hours).toEqual([168, 50, 1]);
});
