// @vitest-environment happy-dom
import { expect, test } from "vitest";
import { forget, read, remembered } from "./kept.ts";

test("a log-out leaves only the settings of the device", () => {
  const [recent, setRecent] = remembered<string[]>("recent", []);
  const [theme, setTheme] = remembered("look", "system");
  setRecent(["🔥"]);
  setTheme("dark");
  forget("look");
  expect(recent()).toEqual([]);
  expect(theme()).toBe("dark");
});

test("two windows keep each other's changes to a list or record", () => {
  const [[, setHosts], [, setOtherHosts]] = [remembered("hosts", ["a", "b"]), remembered("hosts", ["a", "b"])];
  setHosts(["a", "c"]);
  setOtherHosts(["a", "b", "d"]);
  expect(read("hosts", [])).toEqual(["a", "d", "c"]);
  const [[, setVolumes], [, setOtherVolumes]] = [remembered<object>("volumes", { cat: 1 }), remembered<object>("volumes", { cat: 1 })];
  setVolumes({ ann: 0, cat: 1 });
  setOtherVolumes({ bob: 50 });
  expect(read("volumes", {})).toEqual({ ann: 0, bob: 50 });
});
