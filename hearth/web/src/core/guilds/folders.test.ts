import { expect, test } from "vitest";
import { arranged, dissolved, type Folder, folded, put, stepped } from "./folders.ts";

const folder = (id: number | null, ...guild_ids: string[]): Folder => ({ id, name: null, color: null, guild_ids });
/** "1 [2 3] 4": communities 2 and 3 are in a folder. */
const shown = (list: Folder[] | null) => list?.map((one) => (one.id === null ? one.guild_ids[0] : `[${one.guild_ids.join(" ")}]`)).join(" ");
const list = [folder(null, "1"), folder(7, "2", "3"), folder(null, "4")];

test("each community is there once, and new ones come last", () => {
  expect(shown(arranged([], ["1", "2"]))).toBe("1 2");
  expect(shown(arranged([folder(null, "2", "1"), folder(7, "3", "2"), folder(8, "9")], ["1", "2", "3", "4"]))).toBe("2 1 [3] 4");
});

test("communities move beside others, into folders and out of them", () => {
  expect(shown(put(list, "4", "1", "above", 9))).toBe("4 1 [2 3]");
  expect(shown(put(list, "4", "1", "into", 9))).toBe("[1 4] [2 3]");
  expect(shown(put(list, "4", "folder-7", "into", 9))).toBe("1 [2 3 4]");
  expect(shown(put(list, "4", "2", "below", 9))).toBe("1 [2 4 3]");
  expect(shown(put(list, "2", "1", "below", 9))).toBe("1 2 [3] 4");
  expect(shown(put(list, "2", "2", "into", 9))).toBe("1 [2 3] 4");
});

test("a folder moves as a whole and never into another", () => {
  expect(shown(put(list, "folder-7", "1", "into", 9))).toBe("1 [2 3] 4");
  expect(shown(put(list, "folder-7", "4", "below", 9))).toBe("1 4 [2 3]");
  expect(shown(stepped(list, "folder-7", -1))).toBe("[2 3] 1 4");
});

test("steps lead through folders", () => {
  const way = [];
  for (let now: Folder[] | null = list; now; now = stepped(now, "1", 1)) way.push(shown(now));
  expect(way).toEqual(["1 [2 3] 4", "[1 2 3] 4", "[2 1 3] 4", "[2 3 1] 4", "[2 3] 1 4", "[2 3] 4 1"]);
  const back = [];
  for (let now: Folder[] | null = list; now; now = stepped(now, "4", -1)) back.push(shown(now));
  expect(back).toEqual(["1 [2 3] 4", "1 [2 3 4]", "1 [2 4 3]", "1 [4 2 3]", "1 4 [2 3]", "4 1 [2 3]"]);
  expect(shown(stepped([folder(7, "1")], "1", 1))).toBe("1");
});

test("a folder begins with one community and can be dissolved", () => {
  expect(shown(folded(list, "1", 9))).toBe("[1] [2 3] 4");
  expect(shown(folded(list, "2", 9))).toBe("1 [3] [2] 4");
  expect(shown(dissolved(list, 7))).toBe("1 2 3 4");
});
