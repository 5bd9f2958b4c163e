import { expect, test } from "vitest";
import { changes, type Look, merge, same } from "./roleDraft.ts";

const role = (change: Partial<Look> = {}): Look => ({ name: "Wardens", color: 0, hoist: false, mentionable: false, permissions: 0b0011n, ...change });

test("a draft keeps its changes and takes those of others", () => {
  const draft = role({ name: "Keepers", permissions: 0b0110n });
  const now = role({ color: 255, permissions: 0b1011n });
  expect(merge(draft, role(), now)).toEqual(role({ name: "Keepers", color: 255, permissions: 0b1110n }));
});

test("only what the draft changed is sent", () => {
  expect(changes(role(), role())).toEqual({});
  expect(changes(role({ hoist: true }), role())).toEqual({ hoist: true });
  expect(changes(role({ permissions: 0b111n }), role())).toEqual({ permissions: "7" });
});

test("two people who edit different parts lose nothing, in any order", () => {
  for (let mine = 0n; mine < 16n; mine += 1n) {
    for (let theirs = 0n; theirs < 16n; theirs += 1n) {
      const [start, both] = [5n, 5n ^ mine ^ (theirs & ~mine)];
      const draft = role({ permissions: start ^ mine });
      const now = role({ permissions: start ^ (theirs & ~mine) });
      expect(merge(draft, role({ permissions: start }), now).permissions).toBe(both);
    }
  }
  expect(same(merge(role(), role(), role({ name: "New" })), role({ name: "New" }))).toBe(true);
});
