// @vitest-environment happy-dom
// Presets for times and durations.
import { cleanup, fireEvent, render, screen } from "@solidjs/testing-library";
import { globSync, readFileSync } from "node:fs";
import { createSignal } from "solid-js";
import { afterEach, expect, test } from "vitest";
import { monthsAfter, moveToDay, nextDays, startTimes } from "../src/core/time/presets.ts";
import { EndField } from "../src/parts/community/events/TimeFields.tsx";
import { Presets } from "../src/ui/fields/Presets.tsx";

afterEach(cleanup);

const EVENING = Date.parse("2070-12-30T18:20");
const selected = () => screen.getAllByRole<HTMLInputElement>("radio").find((radio) => radio.checked)?.value;

test("no preset starts an event in the past", () => {
  expect(nextDays(EVENING).slice(0, 3)).toEqual(["2070-12-30", "2070-12-31", "2071-01-01"]);
  expect(moveToDay("2071-01-05T09:30", "2070-12-31", EVENING)).toBe("2070-12-31T09:30");
  expect(moveToDay("2071-01-05T09:30", "2070-12-30", EVENING)).toBe("2070-12-30T19:00");
  expect(startTimes("2070-12-30T22:00", EVENING)).toEqual(["2070-12-30T19:00", "2070-12-30T20:00"]);
});

test("a series ends within a short month", () => {
  expect([1, 2].map((months) => monthsAfter("2070-12-31T23:30", months))).toEqual(["2071-01-31", "2071-02-28"]);
});

test("a duration fills the end, and a typed end selects none", () => {
  const [end, setEnd] = createSignal("");
  render(() => <EndField start="2070-12-31T23:00" value={end()} onInput={setEnd} />);
  fireEvent.click(screen.getByLabelText("2 hours"));
  expect([end(), selected()]).toEqual(["2071-01-01T01:00", "2071-01-01T01:00"]);
  fireEvent.input(screen.getByRole("textbox"), { target: { value: "2071-01-01 01:10" } });
  expect(selected()).toBeUndefined();
});

test("a preset that wasn't saved isn't selected", () => {
  render(() => (
    <Presets
      label="Delay"
      value="1"
      options={[
        ["1", "Short"],
        ["2", "Long"],
      ]}
      onChange={() => {}}
    />
  ));
  fireEvent.click(screen.getByLabelText("Long"));
  expect(selected()).toBe("1");
});

test("each form that asks for a time or a duration has presets", () => {
  const without = globSync("src/**/*.tsx").filter((path) => {
    const source = readFileSync(path, "utf8");
    const hasDurations = /<(SelectField|SettingSelect)/.test(source) && /\b(span|duration|slowModes)\(/.test(source);
    return (hasDurations || source.includes("<DateField")) && !/<(Setting)?Presets/.test(source);
  });
  expect(without.toSorted()).toEqual([
    "src/parts/messages/scheduled/PickTime.tsx", // Its own presets also submit the dialog.
  ]);
});
