import { expect, test } from "vitest";
import { readActivities, readCustomStatus } from "./activities.ts";

test("each activity type has its kind, and duplicates and unknown types are dropped", () => {
  const activities = readActivities([0, 1, 2, 3, 4, 5, 6, 0].map((type) => ({ type, name: "Chess" })));
  expect(activities.map(({ kind }) => kind)).toEqual(["playing", "streaming", "listening", "watching", "competing"]);
});

test.each([1_700_000_000, 1_700_000_000_000])("the start time %d is read as milliseconds", (start) => {
  expect(readActivities([{ name: "Chess", timestamps: { start } }])[0]?.startedMs).toBe(1_700_000_000_000);
});

test.each([
  ["https://example.org/live", "https://example.org/live"],
  ["javascript:void(0)", undefined],
  ["https://", undefined],
])("the stream URL %s becomes %s", (url, expected) => {
  expect(readActivities([{ type: 1, name: "Chess", url }])[0]?.streamUrl).toBe(expected);
});

test.each([[null], [true], [-1], [1e300], [" "], [["a"]], [{ nodeType: 1 }]])("the value %j is ignored", (bad) => {
  const fields = { details: bad, state: bad, url: bad, timestamps: { start: bad }, emoji: { id: bad, name: bad } };
  const activities = [bad, { name: bad }, { type: 1, name: "Chess", ...fields }, { type: 4, ...fields }];
  expect(readActivities(activities)).toEqual([{ kind: "streaming", name: "Chess" }]);
  expect(readCustomStatus(activities)).toBeUndefined();
});

test("long texts are cut between characters", () => {
  expect(readCustomStatus([{ type: 4, state: `a${"🎲".repeat(200)}` }])?.state).toBe(`a${"🎲".repeat(127)}`);
});
