// @vitest-environment happy-dom
import { beforeEach, expect, test } from "vitest";
import { ann, bob, GUILD, logIn, message } from "../../../tests/support/session.ts";
import type { Message } from "../../core/api/types.ts";
import { firstLine } from "./markup/plainText.ts";

function labelOf(fields: object): string {
  const posted = { ...message("1"), author: ann, content: "", ...fields } as Message;
  return firstLine(posted, GUILD).replace(/[\u2066-\u2069]/g, "");
}

beforeEach(() => {
  logIn();
});

test.each([1, 2, 3, 4, 5, 6, 7, 8, 12, 18, 21, 27, 28, 29, 31, 36, 37, 38, 39, 46])(
  "a system message of the type %d is labeled with its sentence",
  (type) => {
    expect(labelOf({ type })).toMatch(/ann|stage/);
  },
);

test("a topic keeps its characters", () => {
  expect(labelOf({ type: 27, content: "2*3*4 and _this_" })).toContain("2*3*4 and _this_");
});

test.each([
  [[ann.id], "ann called, but nobody answered."],
  [[ann.id, bob.id], "ann started a call that lasted less than a minute."],
  [[bob.id], "You missed a call from ann."],
])("an ended call of %j reads: %s", (participants, sentence) => {
  const timestamp = "2027-01-01T00:00:00Z";
  expect(labelOf({ type: 3, timestamp, call: { participants, ended_timestamp: timestamp } })).toBe(sentence);
});
