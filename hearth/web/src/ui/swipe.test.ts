// @vitest-environment happy-dom
import { beforeEach, expect, test, vi } from "vitest";
import { onSwipe } from "./swipe.ts";

beforeEach(() => void vi.stubGlobal("matchMedia", () => ({ matches: true })));

/** Put a finger on the element in `html`, inside a root that takes swipes to the right. */
function press(html = "<p>text</p>") {
  const root = document.createElement("div");
  root.innerHTML = html;
  document.body.replaceChildren(root);
  const target = root.firstElementChild as HTMLElement;
  const swipe = { thresholdPx: 100, targetPx: 300, move: vi.fn<() => void>(), end: vi.fn<() => void>() };
  onSwipe(root, (direction) => (direction === "right" ? swipe : undefined));
  function send(type: string, ms: number, x = 0, y = 0, fingers = 1): Event {
    const touches = Array.from({ length: fingers }, () => ({ clientX: 100 + x, clientY: y }));
    const event = Object.assign(new Event(type, { bubbles: true, cancelable: true }), { touches });
    target.dispatchEvent(Object.defineProperty(event, "timeStamp", { value: ms }));
    return event;
  }
  send("touchstart", 0);
  return { target, swipe, send };
}

test.each([
  ["a shaky tap", [12], 5, false],
  ["a short, slow drag", [30, 60], 300, false],
  ["a flick", [30, 60], 20, true],
  ["a long, slow drag", [50, 150], 1500, true],
  ["a drag that returns", [200, 40], 300, false],
  ["a long drag that is flicked back", [280, 280, 240, 180], 40, false],
])("%s", (_, path, stepMs, completed) => {
  const { swipe, send } = press();
  path.forEach((x, step) => send("touchmove", (step + 1) * stepMs, x));
  send("touchend", path.length * stepMs);
  expect(swipe.move.mock.calls.flat()).toEqual(path);
  expect(swipe.end.mock.calls).toEqual([[completed]]);
});

test.each(["touchcancel", "touchstart"])("%s cancels a swipe", (type) => {
  const { swipe, send } = press();
  send("touchmove", 10, 200);
  send(type, 20, 200, 0, 2);
  send("touchend", 30);
  expect(swipe.end.mock.calls).toEqual([[false]]);
});

test("a swipe ends even if the touched element is removed", () => {
  const { target, swipe, send } = press();
  send("touchmove", 10, 200);
  target.remove();
  send("touchend", 20);
  expect(swipe.end.mock.calls).toEqual([[true]]);
});

test("a diagonal scroll stays a scroll", () => {
  const { send } = press();
  send("touchmove", 10, 12, 10);
  expect(send("touchmove", 20, 200, 10).defaultPrevented).toBe(false);
});

test.each<[string, ((element: HTMLElement) => unknown)?]>([
  ['<input type="range">'],
  ["<video controls></video>"],
  ['<pre style="overflow-x: auto"></pre>', (element) => Object.defineProperty(element, "scrollWidth", { value: 900 })],
  ["<textarea></textarea>", (element) => element.focus()],
  ["<p>selected</p>", (element) => getSelection()?.selectAllChildren(element)],
])("%s keeps its own gesture", (html, prepare) => {
  const { target, swipe, send } = press(html);
  prepare?.(target);
  expect(send("touchmove", 10, 200).defaultPrevented).toBe(false);
  expect(swipe.move).not.toHaveBeenCalled();
});

test("a swipe may start on a video, above its controls", () => {
  const { target, swipe, send } = press("<video controls></video>");
  target.getBoundingClientRect = () => new DOMRect(0, 0, 400, 300);
  send("touchmove", 10, 200);
  expect(swipe.move).toHaveBeenCalledWith(200);
});
