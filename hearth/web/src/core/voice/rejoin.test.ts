import { expect, test } from "vitest";
import { MAX_ABSENCE_MS, type SavedCall, shouldRejoin } from "./rejoin.ts";

const call: SavedCall = {
  userId: "1",
  channelId: "2",
  voiceSessionId: "old",
  muted: false,
  deafened: false,
  watching: [],
  savedAt: 0,
};

test("a tab rejoins whether or not the server has noticed its absence", () => {
  expect(shouldRejoin(call, "1", undefined, 1000)).toBe(true);
  expect(shouldRejoin(call, "1", "old", 1000)).toBe(true);
});

test("another device, another account or a long absence prevents it", () => {
  expect(shouldRejoin(call, "1", "new", 1000)).toBe(false);
  expect(shouldRejoin(call, "9", undefined, 1000)).toBe(false);
  expect(shouldRejoin(call, "1", undefined, MAX_ABSENCE_MS + 1)).toBe(false);
});
