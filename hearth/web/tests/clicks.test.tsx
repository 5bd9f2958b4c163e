// @vitest-environment happy-dom
// A click acts once, and on what the user saw.
import { cleanup, fireEvent, render, screen } from "@solidjs/testing-library";
import { createSignal } from "solid-js";
import { afterEach, beforeAll, expect, test, vi } from "vitest";
import { request } from "../src/api/client.ts";
import { Refusal } from "../src/core/api/refusal.ts";
import { AudioButton } from "../src/parts/voice/AudioButton.tsx";
import { Button } from "../src/ui/Button.tsx";
import { guardRepeats } from "../src/ui/clicks/repeats.ts";
import { guardShifts } from "../src/ui/clicks/shifts.ts";
import { Gradual } from "../src/ui/Gradual.tsx";
import { createResource } from "../src/ui/loading/resource.ts";
import { Rows } from "../src/ui/Rows.tsx";
import { attempt } from "../src/ui/toast.tsx";

let nowMs = 0;

beforeAll(() => {
  guardRepeats();
  guardShifts();
});
afterEach(() => {
  nowMs += 10_000;
  cleanup();
  vi.useRealTimers();
  vi.unstubAllGlobals();
  vi.restoreAllMocks();
});

/** Send a pointer event, and return whether its default action is allowed. */
function point(type: string, target: Element, options: PointerEventInit = {}): boolean {
  const event = new PointerEvent(type, { bubbles: true, cancelable: true, isPrimary: true, pointerType: "mouse", ...options });
  Object.defineProperty(event, "timeStamp", { value: nowMs });
  return target.dispatchEvent(event);
}

function click(target: Element, { afterMs = 0, ...options }: PointerEventInit & { afterMs?: number } = {}): void {
  nowMs += afterMs;
  point("pointerdown", target, options);
  for (const type of ["mousedown", "click"]) point(type, target, { detail: 1, ...options });
}

const button = (name: string) => screen.getByRole("button", { name });

/** Render a list whose rows leave at a click. */
function renderList(): { clicked: string[]; setRows: (rows: string[]) => void } {
  const [rows, setRows] = createSignal(["A", "B", "C"]);
  const clicked: string[] = [];
  function take(row: string): void {
    clicked.push(row);
    setRows(rows().filter((other) => other !== row));
  }
  render(() => <Gradual each={rows()}>{(row) => <button onClick={() => take(row)}>{row}</button>}</Gradual>);
  return { clicked, setRows };
}

test.each([
  ["a double click", { detail: 2, afterMs: 200 }, ["A"]],
  ["a slow double click", { detail: 2, afterMs: 800 }, ["A"]],
  ["two single clicks", { detail: 1, afterMs: 50 }, ["A", "B"]],
  ["a late click of a long series", { detail: 3, afterMs: 1100 }, ["A", "B"]],
  ["a double tap", { pointerType: "touch", afterMs: 200, clientX: 10 }, ["A"]],
  ["two taps with a pause", { pointerType: "touch", afterMs: 500 }, ["A", "B"]],
  ["two taps in different places", { pointerType: "touch", afterMs: 200, clientX: 60 }, ["A", "B"]],
])("the row that moves up during %s", (_, second, expected) => {
  const { clicked } = renderList();
  click(button("A"));
  click(button("B"), second);
  expect(clicked).toEqual(expected);
});

test("a double click flips a switch once, and steps twice", () => {
  const step = vi.fn();
  render(() => (
    <>
      <input type="checkbox" />
      <Button data-repeats onClick={step}>
        Next
      </Button>
    </>
  ));
  for (const control of [screen.getByRole("checkbox"), button("Next")]) {
    click(control, { afterMs: 2000 });
    click(control, { afterMs: 100, detail: 2 });
  }
  expect(screen.getByRole<HTMLInputElement>("checkbox").checked).toBe(true);
  expect(step).toHaveBeenCalledTimes(2);
});

test("the microphone button takes each click that began on it, but no held Enter", () => {
  const onClick = vi.fn();
  render(() => (
    <>
      <Button>Join</Button>
      <AudioButton control={{ icon: "mic", label: "Mute", state: undefined, onClick }} />
    </>
  ));
  click(button("Join"));
  click(button("Mute"), { afterMs: 100, detail: 2 });
  expect(onClick).not.toHaveBeenCalled();
  click(button("Mute"), { afterMs: 2000 });
  click(button("Mute"), { afterMs: 100, detail: 2 });
  expect(onClick).toHaveBeenCalledTimes(2);
  fireEvent.keyDown(button("Mute"), { key: "Enter" });
  expect(fireEvent.keyDown(button("Mute"), { key: "Enter", repeat: true })).toBe(false);
});

test("a screen reader's click counts after an earlier double tap", () => {
  const { clicked } = renderList();
  click(button("A"), { pointerType: "touch" });
  click(button("B"), { pointerType: "touch", afterMs: 100 });
  nowMs += 5000;
  point("click", button("C"), { detail: 1 });
  expect(clicked).toEqual(["A", "C"]);
});

test("a double click still selects a word", () => {
  render(() => (
    <>
      <p>Words</p>
      <label>
        <input />
      </label>
    </>
  ));
  for (const text of [screen.getByText("Words"), screen.getByRole("textbox")]) {
    click(text, { afterMs: 2000 });
    point("pointerdown", text);
    expect(point("mousedown", text, { detail: 2 })).toBe(true);
  }
});

test("a held Enter repeats only in the text area in which it went down", () => {
  render(() => (
    <>
      <Button>Edit</Button>
      <textarea />
    </>
  ));
  const enter = (target: Element, repeat: boolean) => fireEvent.keyDown(target, { key: "Enter", repeat });
  const area = screen.getByRole("textbox");
  expect([enter(button("Edit"), false), enter(button("Edit"), true), enter(area, true)]).toEqual([true, false, false]);
  expect([enter(area, false), enter(area, true)]).toEqual([true, true]);
});

test.each([
  [100, []],
  [600, ["B"]],
])("a click %i ms after another row came under the mouse", (afterMs, expected) => {
  const { clicked, setRows } = renderList();
  const at = { clientX: afterMs };
  point("pointermove", button("A"), at);
  setRows(["B", "C"]);
  point("pointerover", button("B"), at);
  click(button("B"), { ...at, afterMs });
  expect(clicked).toEqual(expected);
});

test("a move to the next row counts, although the list has shifted earlier", () => {
  const { clicked } = renderList();
  const row = button("A").closest("li") as Element;
  point("pointermove", button("A"), { clientY: 10 });
  vi.spyOn(row, "getBoundingClientRect").mockReturnValue(new DOMRect(0, -5));
  point("pointermove", button("A"), { clientY: 20 });
  point("pointerover", button("B"), { clientY: 30 });
  click(button("B"), { clientY: 30, afterMs: 100 });
  expect(clicked).toEqual(["B"]);
});

test("a button ignores a click right after its command changed under the mouse", () => {
  const [label, setLabel] = createSignal("Start");
  const run = vi.fn();
  render(() => <Button onClick={run}>{label()}</Button>);
  vi.spyOn(performance, "now").mockReturnValue(nowMs);
  point("pointermove", button("Start"), { clientX: 7 });
  setLabel("End");
  click(button("End"), { clientX: 7, afterMs: 100 });
  expect(run).not.toHaveBeenCalled();
  click(button("End"), { clientX: 7, afterMs: 600 });
  expect(run).toHaveBeenCalledOnce();
});

test("a list ignores touches for a moment after its rows moved, but not after it grew", () => {
  vi.useFakeTimers();
  const { setRows } = renderList();
  const isShifted = () => screen.getByRole("list").hasAttribute("data-shifted");
  setRows(["A", "B", "C", "D"]);
  expect(isShifted()).toBe(false);
  setRows(["E", "A", "B", "C", "D"]);
  expect(isShifted()).toBe(true);
  vi.advanceTimersByTime(500);
  expect(isShifted()).toBe(false);
});

test("a button waits for the work of its click, unless its label changes", async () => {
  const { promise, resolve } = Promise.withResolvers<void>();
  const work = vi.fn(() => promise);
  const [label, setLabel] = createSignal("Start");
  render(() => <Button onClick={() => void attempt(work)}>{label()}</Button>);
  button("Start").click();
  button("Start").click();
  expect(work).toHaveBeenCalledTimes(1);
  setLabel("Stop");
  button("Stop").click();
  expect(work).toHaveBeenCalledTimes(2);
  expect(button("Stop").getAttribute("aria-busy")).toBe("true");
  resolve();
  await vi.waitFor(() => expect(button("Stop").getAttribute("aria-busy")).toBeNull());
});

test("a toggle that shows as on can be turned off while its work is pending", () => {
  const work = vi.fn(() => new Promise(() => {}));
  const [isOn, setOn] = createSignal(false);
  render(() => (
    <Button aria-pressed={isOn()} onClick={() => void attempt(work)}>
      Camera
    </Button>
  ));
  button("Camera").click();
  setOn(true);
  button("Camera").click();
  expect(work).toHaveBeenCalledTimes(2);
});

test("a form is submitted again only with new input", () => {
  const work = vi.fn(() => new Promise(() => {}));
  function submit(event: Event): void {
    event.preventDefault();
    void attempt(work);
  }
  render(() => (
    <form onSubmit={submit}>
      <input />
      <Button type="submit">Add</Button>
    </form>
  ));
  button("Add").click();
  button("Add").click();
  expect(work).toHaveBeenCalledTimes(1);
  fireEvent.input(screen.getByRole("textbox"));
  button("Add").click();
  expect(work).toHaveBeenCalledTimes(2);
});

test("deleting what is already gone succeeds, unless the 404 is a proxy's", async () => {
  vi.stubGlobal("fetch", () => Promise.resolve(Response.json({ code: 10006 }, { status: 404 })));
  expect(await request("DELETE", "/invites/abc")).toBeNull();
  vi.stubGlobal("fetch", () => Promise.resolve(new Response("404 page not found", { status: 404 })));
  await expect(request("DELETE", "/invites/abc", { keepalive: true })).rejects.toThrow();
});

test("a row leaves its list when an action finds it gone", async () => {
  let stored = ["A", "B"];
  const change = () => Promise.reject(new Refusal(404, 10015, "Unknown webhook"));
  render(() => {
    const [found] = createResource(() => Promise.resolve(stored));
    return (
      <Rows found={found} nothing="">
        {(row) => <Button onClick={() => void attempt(change)}>{row}</Button>}
      </Rows>
    );
  });
  const row = await screen.findByRole("button", { name: "A" });
  stored = ["B"];
  row.click();
  await vi.waitFor(() => expect(row.isConnected).toBe(false));
});
