import { expect, test } from "vitest";
import { commandOf, DEFAULTS, GROUPS, pressed } from "./keys.ts";
import { problemOf } from "./keyConflicts.ts";

const press = (key: string, held = "", code = "") => ({
  key, code, ctrlKey: held.includes("c"), metaKey: held.includes("m"), altKey: held.includes("a"), shiftKey: held.includes("s"),
});

test("pressed keys have one name on every keyboard", () => {
  expect(pressed(press("M", "cs"))).toBe("ctrl shift m");
  expect(pressed(press("k", "m"))).toBe("ctrl k");
  expect(pressed(press("л", "c", "KeyK"))).toBe("ctrl k");
  expect(pressed(press("˚", "a", "KeyK"))).toBe("alt k");
  expect(pressed(press("?", "cs"))).toBe("ctrl ?");
  expect(pressed(press("Shift", "cs"))).toBe("");
});

test("chosen keys replace the first ones", () => {
  expect(commandOf(press("k", "c"), "everywhere", {})).toBe("go");
  expect(commandOf(press("k", "c"), "everywhere", { go: "ctrl g" })).toBeUndefined();
  expect(commandOf(press("g", "c"), "everywhere", { go: "ctrl g" })).toBe("go");
  expect(commandOf(press("e"), "message", { edit: "" })).toBeUndefined();
  expect(commandOf(press("e"), "everywhere", {})).toBeUndefined();
});

test("keys that can't work are refused with a reason", () => {
  expect(problemOf("go", "ctrl j", {})).toBeNull();
  expect(problemOf("go", "ctrl f", {})).toEqual({ why: "taken", by: "search" });
  expect(problemOf("go", "ctrl f", { search: "" })).toBeNull();
  expect(problemOf("go", "g", {})).toEqual({ why: "plain" });
  expect(problemOf("go", "ctrl w", {})).toEqual({ why: "kept" });
  expect(problemOf("go", "ctrl b", {})).toEqual({ why: "kept" });
  expect(problemOf("reply", "a", {})).toBeNull();
  expect(problemOf("reply", "ctrl a", {})).toEqual({ why: "kept" });
  expect(problemOf("reply", "alt a", {})).toEqual({ why: "single" });
});

test("the first keys have no problem", () => {
  for (const command of Object.values(GROUPS).flat()) expect([command, problemOf(command, DEFAULTS[command], {})]).toEqual([command, null]);
});

test.each([
  ["Russian", press(".", "c", "Slash"), "list"],
  ["Russian", press("б", "c", "Comma"), "settings"],
  ["Arabic", press("ظ", "c", "Slash"), "list"],
  ["Arabic", press("]", "cs", "KeyD"), "deafen"],
  ["Arabic", press("لآ", "cs", "KeyB"), "soundboard"],
  ["Thai", press("?", "cs", "KeyM"), "mute"],
  ["Dvorak", press("k", "c", "KeyV"), "go"],
  ["German", press("/", "cs", "Digit7"), "list"],
  ["German", press("-", "c", "Slash"), undefined],
  ["AltGr", { ...press("‚", "cas", "KeyV"), getModifierState: () => true }, undefined],
])("%s layout: %j runs %s", (_, event, command) => {
  expect(commandOf(event, "everywhere", {})).toBe(command);
});

test("chosen keys win over another command's default", () => {
  expect(commandOf(press("p", "c"), "everywhere", { mute: "ctrl p" })).toBe("mute");
});
