import { expect, test } from "vitest";
import { bytes, countdown, duration } from "./duration.ts";

test("lengths of time", () => {
  expect([1, 5, 60, 90, 300, 3600, 21_600].map(duration)).toEqual(["1 second", "5 seconds", "1 minute", "90 seconds", "5 minutes", "1 hour", "6 hours"]);
  expect([0, 7, 67, 3727].map(countdown)).toEqual(["0:00", "0:07", "1:07", "1:02:07"]);
});

test("sizes of files", () => {
  expect([0, 1023, 1536, 10 * 1024 ** 2, 2.5 * 1024 ** 3].map(bytes)).toEqual(["0 B", "1,023 B", "1.5 KB", "10 MB", "2.5 GB"]);
});
