// The texts of settings, and the lines of graphs.
import { expect, test } from "vitest";
import { type Setting, textOf, type Value, valueOf } from "./fields.ts";
import { pathsOf } from "./lines.ts";

const setting = (value: Value, secret = false): Setting => ({ value, default: value, secret, fixed: false, stored: false, at_start: false, fault: null });

test("sizes are typed in megabytes, and doubtful numbers are refused", () => {
  const size = setting(100 << 20);
  expect(textOf("media.file_bytes", size)).toBe("100");
  expect(valueOf("media.user_bytes", setting(null), "2")).toBe(2 << 20);
  expect(["0,5", " 2 ", "", "1,000", "ten", "1.000", "１ ０００", "٠٫٥"].map((typed) => valueOf("media.file_bytes", size, typed))).toEqual([1 << 19, 2 << 20, null, undefined, undefined, undefined, 1000 << 20, 1 << 19]);
});

test("an empty list stays a list, and a secret keeps its spaces", () => {
  expect(valueOf("backups.at", setting(["03:00"]), " ")).toEqual([]);
  expect(valueOf("backups.at", setting(["03:00"]), "3:00 AM, 3 pm, 16:00 17:00, 25:00")).toEqual(["03:00", "15:00", "16:00", "17:00", "25:00"]);
  expect(textOf("backups.at", setting(["15:00"]))).toMatch(/^3:00\sPM$/);
  expect(valueOf("mail.password", setting(null, true), " a b ")).toBe(" a b ");
});

test("a line ends at a gap", () => {
  expect(pathsOf([2, 1, undefined, 0], 2).line).toBe("M0 0H1L1 50H2M3 100H4");
});
