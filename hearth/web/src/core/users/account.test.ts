import { expect, test } from "vitest";
import { problems } from "./account.ts";

test.each(["ann", "a.b_c", " Ann ", " @Ann", "x2", "a".repeat(32)])("%s is a valid username", (name) => {
  expect(problems(name, "correct horse")).toEqual({});
});

test.each(["", "a", "a".repeat(33), "a b", "a..b", "anna-lena", "ann!", "あん"])("%s is no valid username", (name) => {
  expect(Object.keys(problems(name, "correct horse"))).toEqual(["username"]);
});

test("all invalid fields are named at once", () => {
  expect(problems("a b", "short")).toEqual({
    username: "Use lowercase letters, numbers, dots and underscores, and no two dots in a row.",
    password: "Use 8 to 128 characters.",
  });
});

test("a password has characters, not bytes", () => {
  expect(problems("ann", "ü".repeat(7)).password).toBeDefined();
  expect(problems("ann", "🔥".repeat(8)).password).toBeUndefined();
  expect(problems("ann", "🔥".repeat(129)).password).toBeDefined();
});
