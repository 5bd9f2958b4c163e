import { expect, test } from "vitest";
import { followers, sameRules } from "./sync.ts";
import type { Channel, Overwrite } from "../../api/types.ts";

const rule = (id: string, allow: string, deny: string): Overwrite => ({ id, type: 0, allow, deny });
const channel = (id: string, parent_id: string | null, rules: Overwrite[], type = 0) =>
  ({ id, type, parent_id, permission_overwrites: rules }) as Channel;

test("rules are compared in any order", () => {
  expect(sameRules([rule("1", "0", "4"), rule("2", "1", "0")], [rule("2", "1", "0"), rule("1", "0", "4")])).toBe(true);
  expect(sameRules([rule("1", "0", "4")], [rule("1", "4", "0")])).toBe(false);
  expect(sameRules([rule("1", "0", "4")], [{ ...rule("1", "0", "4"), type: 1 }])).toBe(false);
  expect(sameRules(undefined, [])).toBe(true);
  expect(sameRules([rule("1", "0", "0")], [])).toBe(true);
});

test("channels with the category's rules change with it", () => {
  const rules = [rule("1", "0", "1024")];
  const category = channel("9", null, rules, 4);
  const list = [
    channel("a", "9", rules),
    channel("b", "9", []),
    channel("c", null, rules),
    channel("thread", "9", rules, 11),
    category,
  ];
  const { follow, differ } = followers(category, list);
  expect(follow.map((one) => one.id)).toEqual(["a"]);
  expect(differ.map((one) => one.id)).toEqual(["b"]);
});
