// Tests of the ends of mutes, in the time zone of the machine.
import { expect, test } from "vitest";
import { endOf, type Mute } from "./mutes.ts";

const at = (day: number, hour: number, minute = 0) => new Date(2026, 11, day, hour, minute).getTime();

test.each<[Mute, number, number | null]>([
  ["quarter", at(19, 22), at(19, 22, 15)],
  ["hour", at(19, 23, 30), at(20, 0, 30)],
  ["evening", at(19, 9), at(19, 17)],
  ["morning", at(19, 22), at(20, 8)],
  ["morning", at(31, 12), at(32, 8)],
  ["morning", at(20, 2), at(20, 8)],
  ["always", at(19, 22), null],
])("%s from %i", (mute, now, end) => {
  expect(endOf(mute, now)).toBe(end);
});
