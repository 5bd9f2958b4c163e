import { expect, test } from "vitest";
import { forget, remembered } from "./kept.ts";

test("a log-out leaves only the settings of the device", () => {
  const [recent, setRecent] = remembered<string[]>("recent", []);
  const [theme, setTheme] = remembered("look", "system");
  setRecent(["🔥"]);
  setTheme("dark");
  forget("look");
  expect(recent()).toEqual([]);
  expect(theme()).toBe("dark");
});
