// @vitest-environment happy-dom
import { beforeEach, expect, test, vi } from "vitest";
import { listenToTalkKeys } from "./talkKeys.ts";

const held = new Set<string>();
const blocked = vi.fn();
let field: HTMLInputElement;

listenToTalkKeys({
  codes: () => ["KeyV"],
  isHeld: (code) => held.has(code),
  hold(code, isHeld) {
    if (isHeld) held.add(code);
    else held.delete(code);
  },
  blocked,
});

function focusOn(html: string, value = ""): void {
  document.body.innerHTML = html;
  field = document.body.firstElementChild as HTMLInputElement;
  field.value = value;
}

/** Send a key, and type it as a browser would. */
function send(type: "keydown" | "keyup", key: string, timeStamp: number, options: KeyboardEventInit = {}): void {
  const event = new KeyboardEvent(type, { key, code: `Key${key.toUpperCase()}`, bubbles: true, cancelable: true, ...options });
  Object.defineProperty(event, "timeStamp", { value: timeStamp });
  if (field.dispatchEvent(event) && type === "keydown") field.value += key;
}

beforeEach(() => {
  held.clear();
  blocked.mockClear();
});

test.each(["radio", "checkbox", "range"])("the key talks while an input of the type %s has the focus", (type) => {
  focusOn(`<input type="${type}">`, "1");
  send("keydown", "v", 0);
  expect([...held]).toEqual(["KeyV"]);
});

test.each(["<textarea></textarea>", '<input type="search">'])(
  "holding the key in an empty %s talks and types nothing",
  (html) => {
    focusOn(html);
    send("keydown", "v", 0);
    send("keydown", "v", 500, { repeat: true });
    expect([...held]).toEqual(["KeyV"]);
    send("keyup", "v", 900);
    expect([held.size, field.value]).toEqual([0, ""]);
  },
);

test.each([true, false])("a message can start with the key's character (keys overlap: %s)", (overlaps) => {
  focusOn("<textarea></textarea>");
  send("keydown", "v", 0);
  if (!overlaps) send("keyup", "v", 60);
  send("keydown", "e", 80);
  expect([held.size, field.value]).toEqual([0, "ve"]);
});

test("in a field with text, the key types once, and holding it gives one hint", () => {
  focusOn("<textarea></textarea>", "ha");
  send("keydown", "v", 0);
  expect(blocked).not.toHaveBeenCalled();
  for (const at of [500, 530]) send("keydown", "v", at, { repeat: true });
  send("keyup", "v", 600);
  expect([held.size, field.value, blocked.mock.calls.length]).toEqual([0, "hav", 1]);
});

test.each([
  ['<input type="password">', {}],
  ["<textarea></textarea>", { ctrlKey: true }],
])("%s with %j doesn't open the microphone", (html, options) => {
  focusOn(html);
  send("keydown", "v", 0, options);
  expect([held.size, field.value]).toEqual([0, "v"]);
});
