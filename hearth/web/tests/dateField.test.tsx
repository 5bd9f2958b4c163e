// @vitest-environment happy-dom
// The date field, and the settings that it follows.
import { cleanup, fireEvent, render, screen } from "@solidjs/testing-library";
import { createSignal } from "solid-js";
import { afterEach, expect, test } from "vitest";
import { DateField } from "../src/parts/shell/DateField.tsx";
import { forget, read } from "../src/store/shell/kept.ts";
import { DEVICE, setFormats } from "../src/store/shell/prefs.ts";
import { FormatPicker } from "../src/views/settings/FormatPicker.tsx";

afterEach(() => {
  cleanup();
  setFormats({});
});

function show(first: string) {
  const [value, setValue] = createSignal(first);
  render(() => <DateField label="Start" value={value()} min="2070-01-01T00:00" onInput={setValue} />);
  const input = screen.getByLabelText<HTMLInputElement>("Start");
  return { input, value, setValue, type: (text: string) => fireEvent.input(input, { target: { value: text } }) };
}

test("the field shows and reads the chosen order and clock", () => {
  setFormats({ order: "dmy", clock: "h23" });
  const { input, value, setValue, type } = show("2070-03-04T19:00");
  expect(input.value).toBe("04/03/2070 19:00");
  type("5/6/70 4pm");
  expect([input.value, value()]).toEqual(["5/6/70 4pm", "2070-06-05T16:00"]);
  screen.getByText(/5 June 2070.*16:00/);
  fireEvent.change(input);
  expect(input.value).toBe("05/06/2070 16:00");
  setValue("2071-01-02T03:04");
  expect(input.value).toBe("02/01/2071 03:04");
  fireEvent.change(screen.getByTitle("Open calendar"), { target: { value: "2072-01-02T03:04" } });
  expect([input.value, value()]).toEqual(["02/01/2072 03:04", "2072-01-02T03:04"]);
});

test.each([
  ["2/30/2070 4pm", /^Use a format such as/],
  ["2/3/2069 4pm", /^Choose January 1, 2070 or later/],
])("%s stays in the field, blocks the form and is questioned", (text, question) => {
  const { input, value, type } = show("2070-03-04T19:00");
  type(text);
  expect(screen.queryByText(question)).toBeNull();
  fireEvent.change(input);
  screen.getByText(question);
  expect([input.value, value(), input.checkValidity()]).toEqual([text, "", false]);
});

test("a choice changes visible times at once, and outlasts a logout", () => {
  render(() => <FormatPicker />);
  screen.getByText(/4:30\sPM/);
  fireEvent.change(screen.getByLabelText("Time format"), { target: { value: "h23" } });
  fireEvent.change(screen.getByLabelText("Date format"), { target: { value: "ymd" } });
  screen.getByText("Example: 16:30");
  screen.getByText(/\d{4}-12-31/);
  forget(...DEVICE);
  expect(read("formats", null)).toEqual({ clock: "h23", order: "ymd" });
});
