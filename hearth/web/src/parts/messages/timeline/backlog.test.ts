// @vitest-environment happy-dom
import { createRoot, createSignal } from "solid-js";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { ann, logIn, M1, M2, M3, message, ready, receive, storedChannel, TEXT } from "../../../../tests/support/session.ts";
import { place } from "../../../store/messages/messages.ts";
import { lastRead, mentionsIn, readAgain } from "../../../store/notifications/reads.ts";
import { connectionIs } from "../../../store/users/session.ts";
import { type Backlog, followBacklog, onReadElsewhere, onRewind } from "./backlog.ts";
import { rememberSpot, spotIn } from "./spots.ts";
import type { Anchor } from "./anchor.ts";

vi.hoisted(() => vi.useFakeTimers());

const [M0, M4] = ["1100000000000000000", "1100000000000000004"];
const [isReading, setReading] = createSignal(true);
const mark = () => lastRead(storedChannel(TEXT));
const wait = () => vi.advanceTimersByTime(1000);
const markUnread = () => receive("MESSAGE_ACK", { channel_id: TEXT, message_id: M0, manual: true });
let screen: string[];
let backlog: Backlog;
let leave: () => void;

function show(...ids: string[]): void {
  screen = ids;
  backlog.sample();
}

beforeEach(() => {
  logIn();
  connectionIs("ready");
  vi.stubGlobal("fetch", () => Promise.resolve(new Response(null, { status: 204 })));
  receive("MESSAGE_ACK", { channel_id: TEXT, message_id: M0 });
  const page = [message(M1), message(M2), message(M3), message(M4, { mentions: [ann] })];
  for (const one of page) receive("MESSAGE_CREATE", one);
  place(TEXT, page, "newest", { atStart: true, atEnd: true });
  screen = [];
  setReading(true);
  createRoot((dispose) => {
    leave = dispose;
    backlog = followBacklog(storedChannel(TEXT), isReading, () => screen);
    rememberSpot(
      TEXT,
      { place: () => ({ key: M1, under: 0 }) } as Anchor,
      () => false,
      () => {},
    );
  });
});

afterEach(() => leave());

test.each<[string, string[][], string]>([
  ["ends at the last message on screen", [[M1], [M2]], M2],
  ["stays after scrolling back", [[M1, M2], [M3], [M1]], M3],
  ["stops before a message that a jump skipped", [[M1], [M3, M4]], M1],
  ["needs the first unread message", [[M2, M3, M4]], M0],
  ["follows somebody who reads upward", [[M4], [M2, M3], [M1]], M4],
])("the mark %s", (_, screens, expected) => {
  for (const ids of screens) show(...ids);
  expect(mark()).toBe(M0);
  wait();
  expect([mark(), mentionsIn(storedChannel(TEXT))]).toEqual([expected, expected === M4 ? 0 : 1]);
});

test("passing through a channel reads nothing", () => {
  show(M1);
  leave();
  expect(mark()).toBe(M0);
});

test("a covered page reads nothing, and saves what was read before", () => {
  wait();
  show(M1);
  setReading(false);
  expect(mark()).toBe(M1);
  show(M2);
  wait();
  expect(mark()).toBe(M1);
});

test("the mark never falls behind another device's", () => {
  show(M1);
  receive("MESSAGE_ACK", { channel_id: TEXT, message_id: M3 });
  wait();
  expect(mark()).toBe(M3);
});

test("marking as unread takes back what was seen", () => {
  show(M1, M2);
  wait();
  markUnread();
  wait();
  expect(mark()).toBe(M0);
  screen = [];
  readAgain(TEXT);
  wait();
  expect(mark()).toBe(M0);
});

test("a channel opens where it was left, until another device reads on", () => {
  wait();
  show(M1, M2);
  leave();
  expect([mark(), spotIn(TEXT)?.key]).toEqual([M2, M1]);
  receive("MESSAGE_ACK", { channel_id: TEXT, message_id: M3 });
  expect(spotIn(TEXT)).toBeUndefined();
});

test("the divider follows another device, but not the reader", () => {
  const follow = vi.fn<(mark: string) => void>();
  const stop = createRoot((dispose) => {
    onReadElsewhere(storedChannel(TEXT), follow);
    return dispose;
  });
  show(M1);
  wait();
  for (const message_id of [M1, M3, M4]) receive("MESSAGE_ACK", { channel_id: TEXT, message_id });
  stop();
  expect(follow.mock.calls).toEqual([[M3]]);
});

test("a mark that moves back is noticed, also if only a new session brings it", () => {
  const notify = vi.fn<() => void>();
  const dispose = createRoot((end) => {
    onRewind(storedChannel(TEXT), notify);
    return end;
  });
  receive("MESSAGE_ACK", { channel_id: TEXT, message_id: M4 });
  expect(notify).not.toHaveBeenCalled();
  receive("READY", ready({ read_state: [{ id: TEXT, last_message_id: M2 }] }));
  markUnread();
  expect(notify).toHaveBeenCalledTimes(2);
  dispose();
});
