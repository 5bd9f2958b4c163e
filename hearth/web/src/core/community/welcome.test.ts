// The order in which a newcomer meets the rules, the roles and the welcome.
import { expect, test } from "vitest";
import type { Member } from "../api/types.ts";
import { Feature, stepsFor } from "./welcome.ts";

const NOW = Date.parse("2026-03-02T00:00:00Z");
const guild = { id: "1", owner_id: "2", features: Object.values(Feature) };
const member = (more: Partial<Member>) => ({ user: { id: "3" }, joined_at: "2026-03-01T12:00:00Z", flags: 8, ...more }) as Member;

test.each<[Partial<Member>, string[]]>([
  [{ holds: 3 }, ["rules"]],
  [{ holds: 2 }, []],
  [{}, ["roles", "guide"]],
  [{ flags: 10 }, ["guide"]],
  [{ flags: 0, joined_at: "2025-01-01T00:00:00Z" }, []],
])("a member with %j meets %j", (more, steps) => {
  expect(stepsFor(guild, member(more), NOW)).toEqual(steps);
});
