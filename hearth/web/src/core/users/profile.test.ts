import { expect, test } from "vitest";
import { hexColor, otherNames } from "./profile.ts";

test("a profile repeats no name, in any letter case", () => {
  expect(otherNames("Bob", ["bob", "Bob", null, ""])).toEqual([]);
  expect(otherNames("Bobby", ["bob", "Bob", undefined, "he/him"])).toEqual(["bob", "he/him"]);
});

test("black is a color, and null is none", () => {
  expect([0, 255, null].map(hexColor)).toEqual(["#000000", "#0000ff", undefined]);
});
