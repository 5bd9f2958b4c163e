import { expect, test } from "vitest";
import type { AuditEntry } from "../../core/api/types.ts";
import { ACTIONS, deedOf, linesOf, systemActorOf } from "./auditWords.ts";

const entry = (action_type: number, more: Partial<AuditEntry> = {}): AuditEntry => ({ id: "1", action_type, user_id: "2", target_id: null, ...more });

test("each action of the filter has a sentence", () => {
  for (const [type] of ACTIONS) expect(deedOf(entry(Number(type)), "9", "ann")).toMatch(/^ann (?!performed an unknown)/);
  expect(deedOf(entry(9999), "9", "ann")).toContain("(type 9999)");
});

test("a ban names the period whose messages were deleted", () => {
  expect(deedOf(entry(22), "9", "ann")).not.toContain("messages");
  const options = { delete_message_seconds: "604800" };
  expect(deedOf(entry(22, { options }), "9", "ann")).toContain("deleted their messages from the last 7 days");
});

test("changed permissions are named, and the others are not", () => {
  const changes = [{ key: "permissions", old_value: "6", new_value: "3" }];
  expect(linesOf(entry(31, { changes }), "9")).toEqual([
    { what: "Permissions added", is: "Create invites" },
    { what: "Permissions removed", was: "Ban members" },
  ]);
});

test("voice settings have labels and units", () => {
  const changes = [
    { key: "bitrate", old_value: 64000, new_value: 96000 },
    { key: "user_limit", old_value: 0, new_value: 5 },
  ];
  expect(linesOf(entry(11, { changes }), "9")).toEqual([
    { what: "Bitrate", was: "64 kbps", is: "96 kbps" },
    { what: "User limit", was: "unlimited", is: "5" },
  ]);
});

test("single sign-on is named for its own changes", () => {
  const reasons = ["No single sign-on group grants this community.", "A single sign-on group grants this community again.", "Spam", undefined];
  expect(reasons.map((reason) => systemActorOf({ reason }))).toEqual(["Single sign-on", "Single sign-on", "The server operator", "The server operator"]);
});
