import { expect, test } from "vitest";
import { changedFields, withEdits, withListEdits } from "./edits.ts";

const initial = { name: "Kiln", topic: "Clay" as string | null, roles: ["1"] };

test("only changed fields are sent, also a cleared one", () => {
  expect(changedFields(initial, { name: "Kiln", topic: null, roles: ["1"] })).toEqual({ topic: null });
  expect(changedFields(initial, { ...initial, roles: ["1", "2"] })).toEqual({ roles: ["1", "2"] });
});

test("edits keep what somebody else has changed", () => {
  const merged = withEdits({ ...initial, name: "Oven" }, initial, { ...initial, topic: "Glaze" });
  expect(merged).toEqual({ name: "Oven", topic: "Glaze", roles: ["1"] });
});

test("an edited list keeps the values that somebody else has added or removed", () => {
  const merged = withEdits({ words: ["b", "c", "x", "y"] }, { words: ["a", "b", "c"] }, { words: ["a", "c", "y"] });
  expect(merged).toEqual({ words: ["c", "y", "x"] });
});

test("rows are merged by ID, and a row that has gone stays gone", () => {
  const row = (id: string | undefined, name: string, locked = false) => ({ id, name, locked });
  const before = [row("1", "Kiln"), row("2", "Pot")];
  const edited = [row("1", "Oven"), row("2", "Vase"), row(undefined, "Clay")];
  const merged = withListEdits([row("1", "Kiln", true), row("3", "Wheel")], before, edited);
  expect(merged).toEqual([row("1", "Oven", true), row(undefined, "Clay"), row("3", "Wheel")]);
});

test("rows without IDs keep what somebody else has added, changed or removed", () => {
  const rows = (...names: string[]) => names.map((name) => ({ name }));
  const merged = withListEdits(rows("A", "b", "new"), rows("a", "b", "c"), rows("a", "B", "c", "mine"));
  expect(merged).toEqual(rows("A", "B", "new", "mine"));
});

const sign = (channel_id: string, title: string, emoji = "") => ({ channel_id, title, emoji });

test("rows are merged by their channel", () => {
  const merged = withListEdits([sign("1", "Hi", "👋"), sign("2", "Help")], [sign("1", "Hi")], [sign("1", "Hello")]);
  expect(merged).toEqual([sign("1", "Hello", "👋"), sign("2", "Help")]);
});

test("two people's new rows for one channel both stay", () => {
  expect(withListEdits([sign("1", "Read")], [], [sign("1", "Post")])).toEqual([sign("1", "Read"), sign("1", "Post")]);
});
