// @vitest-environment happy-dom
// A message under a finger: double taps, and the quote in its menu.
import { cleanup, render, screen } from "@solidjs/testing-library";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { MenuQuote } from "../src/parts/messages/MenuQuote.tsx";
import { reactOnDoubleTap } from "../src/parts/messages/reactions/doubleTap.ts";
import { messages } from "../src/store/messages/messages.ts";
import { recordReaction } from "../src/store/messages/reactions/frequent.ts";
import { connectionIs } from "../src/store/users/session.ts";
import { bob, GROUP, GUILD, loadHistory, logIn, M1, M2, M3, message, receive } from "./support/session.ts";

let timeline: HTMLElement;

function send(type: string, selector: string, ms: number, x = 0, fingers = 1): Event {
  const touches = Array.from({ length: fingers }, () => ({ clientX: x, clientY: 0 }));
  const event = Object.assign(new Event(type, { bubbles: true, cancelable: true }), { touches, changedTouches: touches });
  timeline.querySelector(selector)?.dispatchEvent(Object.defineProperty(event, "timeStamp", { value: ms }));
  return event;
}

function tap(selector: string, ms: number, x = 0): Event {
  send("touchstart", selector, ms, x);
  return send("touchend", selector, ms + 50, x);
}

const doubleTap = (selector: string, ms = 0) => [tap(selector, ms), tap(selector, ms + 150)];
const reactions = () => [M1, M2, M3].flatMap((id) => messages[id]?.reactions?.map(({ emoji }) => emoji.name) ?? []);

beforeEach(() => {
  vi.stubGlobal("fetch", () => new Promise(() => {}));
  localStorage.clear();
  getSelection()?.removeAllRanges();
  logIn();
  connectionIs("ready");
  loadHistory(message(M1, { channel_id: GROUP }), message(M2, { channel_id: GROUP }));
  // The guild's members lack the permission to react.
  loadHistory(message(M3));
  timeline = document.createElement("dialog");
  timeline.innerHTML = `
    <article data-message-id="${M1}"><p id="text">hi</p><a><img></a><button></button><video></video></article>
    <article data-message-id="${M2}" id="next"></article>
    <article data-message-id="${M3}" id="forbidden"></article>`;
  document.body.replaceChildren(timeline);
  reactOnDoubleTap(timeline);
});

afterEach(cleanup);

test("a double tap adds the default reaction, and another removes it", () => {
  expect(doubleTap("#text").map((lift) => lift.defaultPrevented)).toEqual([false, true]);
  expect(reactions()).toEqual(["👍"]);
  doubleTap("#text", 300);
  expect(reactions()).toEqual([]);
});

test("the first tap's click, which a busy page gets late, misses the new reaction", () => {
  doubleTap("#text");
  expect([50, 600].map((ms) => send("click", "button", ms).defaultPrevented)).toEqual([true, false]);
});

test("a double tap prefers the most used reaction", () => {
  for (const name of ["🦆", "🦆", "🎉"]) recordReaction({ id: null, name });
  doubleTap("#text");
  expect(reactions()).toEqual(["🦆"]);
});

test.each<[string, () => unknown]>([
  ["an image link", () => doubleTap("img")],
  ["a button", () => doubleTap("button")],
  ["a video", () => doubleTap("video")],
  ["a channel without the permission", () => doubleTap("#forbidden")],
  ["selected text", () => [getSelection()?.selectAllChildren(timeline), doubleTap("#text")]],
  ["a blocked user", () => [receive("RELATIONSHIP_ADD", { id: bob.id, type: 2, user: bob }), doubleTap("#text")]],
  ["slow taps", () => [tap("#text", 0), tap("#text", 500)]],
  ["distant taps", () => [tap("#text", 0), tap("#text", 150, 80)]],
  ["taps on two messages", () => [tap("#text", 0), tap("#next", 150)]],
  ["a tap that stops scrolling", () => [send("scroll", "#text", 0), doubleTap("#text", 20)]],
  ["a drag", () => [tap("#text", 0), send("touchstart", "#text", 150), send("touchend", "#text", 200, 20)]],
  ["a long press", () => [tap("#text", 0), send("touchstart", "#text", 150), send("touchend", "#text", 700)]],
  ["two fingers", () => [tap("#text", 0), send("touchstart", "#text", 150, 0, 2), send("touchend", "#text", 200)]],
])("no reaction for %s", (_, act) => {
  act();
  expect(reactions()).toEqual([]);
});

test("the menu's quote names the author, and hides spoilers and a blocked user's text", () => {
  render(() => <MenuQuote message={message(M3, { content: "it was ||the butler||" })} guildId={GUILD} />);
  screen.getByText("bob");
  expect(document.body.textContent).toContain("it was");
  expect(document.body.innerHTML).not.toContain("butler");
  receive("RELATIONSHIP_ADD", { id: bob.id, type: 2, user: bob });
  expect(document.body.textContent).not.toContain("it was");
});
