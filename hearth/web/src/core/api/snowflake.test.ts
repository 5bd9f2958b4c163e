import { afterEach, expect, test } from "vitest";
import { createdMs, idAt, rawIdAt, sentMs, setClockCorrections } from "./snowflake.ts";

const NOW = Date.UTC(2030, 0, 1, 12);
const HOUR_MS = 3_600_000;

afterEach(() => void setClockCorrections([]));

test("IDs and times convert through a correction of the server's clock", () => {
  expect(setClockCorrections([[NOW + HOUR_MS, NOW + 2 * HOUR_MS, NOW]])).toBe(true);
  expect(setClockCorrections([[NOW + HOUR_MS, NOW + 2 * HOUR_MS, NOW]])).toBe(false);
  expect(createdMs(rawIdAt(NOW + 1.5 * HOUR_MS))).toBe(NOW - HOUR_MS / 2);
  expect(idAt(NOW + 1600)).toBe(rawIdAt(NOW + 2 * HOUR_MS + 101));
  for (const hours of [-3, -0.5, 0, 1, 2, 5]) expect(createdMs(idAt(NOW + hours * HOUR_MS))).toBe(NOW + hours * HOUR_MS);
});

test("a message has its own time, whatever its ID says", () => {
  expect(sentMs({ id: idAt(NOW), timestamp: new Date(NOW - HOUR_MS).toISOString() })).toBe(NOW - HOUR_MS);
});
