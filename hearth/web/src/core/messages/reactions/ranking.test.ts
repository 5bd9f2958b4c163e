import { expect, test } from "vitest";
import { MAX_TRACKED, rankReactions, recordUse, type Usage } from "./ranking.ts";

const usageOf = (names: string[]) => names.reduce<Usage[]>((usage, name) => recordUse(usage, { id: null, name }), []);
const ranked = (names: string[], tone = 0) => rankReactions(usageOf(names), [], tone).map(({ name }) => name);

test("the defaults take the skin tone", () => {
  expect(ranked([], 3)).toEqual(["👍🏽", "❤️", "😂", "😮", "😢", "🎉"]);
});

test("one use does not displace a favorite", () => {
  expect(ranked(["🔥", "🔥", "🦆"]).slice(0, 3)).toEqual(["🔥", "🦆", "👍"]);
});

test("a new habit overtakes an old one", () => {
  expect(ranked([...Array(500).fill("🔥"), ...Array(15).fill("🦆")])[0]).toBe("🦆");
});

test("variants of an emoji take one slot", () => {
  expect(ranked(["👍", "👍🏿", "❤"])).toEqual(["👍🏿", "❤", "😂", "😮", "😢", "🎉"]);
});

test("a custom emoji follows a rename, and disappears where it is unusable", () => {
  const usage = recordUse([], { id: "7", name: "old" });
  expect(rankReactions(usage, [{ id: "7", name: "new" }], 0)[0]).toEqual({ id: "7", name: "new" });
  expect(rankReactions(usage, [], 0)[0]?.name).toBe("👍");
});

test("the history is bounded and admits new emoji", () => {
  const usage = usageOf(Array.from({ length: 200 }, (_, index) => String(index)));
  expect(usage).toHaveLength(MAX_TRACKED);
  expect(usage[0]?.emoji.name).toBe("199");
});
