// @vitest-environment happy-dom
import { beforeEach, expect, test, vi } from "vitest";
import { logIn, M1, M2, M3, message, ready, receive, storedChannel, TEXT } from "../../../tests/support/session.ts";
import type { BulkAckPut } from "../../core/api/schema.ts";
import { reads } from "../../store/notifications/reads.ts";
import { readAll } from "../../store/shell/kept.ts";
import { tokenIs } from "../../store/users/session.ts";
import { unread } from "../messages/messages.ts";
import { logOut } from "../users/session.ts";
import { markRead } from "./markRead.ts";
import { cancelMark, queueMark, reconcileMarks, resetMarks } from "./readMarks.ts";

vi.hoisted(() => vi.useFakeTimers());

const http = vi.fn<(url: string, init: RequestInit) => Promise<Response>>();
const sendReadMarks = vi.fn<(d: BulkAckPut & { nonce: number }) => boolean>();
const sent = () => sendReadMarks.mock.calls.flatMap(([d]) => d.read_states.map((state) => state.message_id));
const routes = () => http.mock.calls.map(([url]) => url.split("/").at(-1));
const wait = (ms: number) => vi.advanceTimersByTimeAsync(ms);

function dispatch(name: "READY" | "MESSAGE_ACK", d: object): void {
  receive(name, d);
  reconcileMarks(name, d);
}

// Each test starts with M1 confirmed, and M2 waiting.
beforeEach(async () => {
  cancelMark(TEXT);
  await wait(10_000);
  http.mockReset().mockResolvedValue(new Response(null, { status: 204 }));
  vi.stubGlobal("fetch", http);
  sendReadMarks.mockReset().mockImplementation(({ nonce }) => {
    reconcileMarks("READ_MARKS_STORED", nonce);
    return true;
  });
  logIn();
  resetMarks({ sendReadMarks });
  queueMark(TEXT, M1, false);
  await wait(1);
  queueMark(TEXT, M2, false);
});

test("the first mark goes at once, and later ones share a command", async () => {
  await wait(2000);
  queueMark(TEXT, M3, false);
  expect([sent(), reads[TEXT]?.last]).toEqual([[M1], M3]);
  await wait(1000);
  expect([sent(), routes(), readAll("reads.")]).toEqual([[M1, M3], [], {}]);
});

test("a mention shortens the wait", async () => {
  queueMark(TEXT, M3, true);
  await wait(1500);
  expect(sent()).toEqual([M1, M3]);
});

test.each(["visibilitychange", "freeze", "pagehide"])("%s sends a request that outlives the page", (name) => {
  (name === "pagehide" ? window : document).dispatchEvent(new Event(name));
  expect(http.mock.lastCall?.[1].keepalive).toBe(true);
  expect(http.mock.lastCall?.[1].body).toContain(M2);
});

test.each([true, false])("without a confirmation, HTTP is tried until it works (socket open: %s)", async (isOpen) => {
  sendReadMarks.mockReturnValue(isOpen);
  http.mockRejectedValueOnce(new TypeError("offline"));
  await wait(60_000);
  expect([routes(), readAll("reads.")]).toEqual([["ack-bulk", "ack-bulk"], {}]);
});

test("the next page sends the marks of one that crashed", async () => {
  resetMarks({ sendReadMarks });
  dispatch("READY", ready());
  expect(reads[TEXT]?.last).toBe(M2);
  await wait(1500);
  expect(sent()).toEqual([M1, M2]);
});

test.each(["this device", "another device"])("Mark unread on %s cancels a waiting mark", async (where) => {
  if (where === "this device") await unread({ id: M1, channel_id: TEXT });
  else dispatch("MESSAGE_ACK", { channel_id: TEXT, message_id: M1, manual: true, version: Date.now() });
  await wait(10_000);
  expect([sent(), reads[TEXT]?.manual, readAll("reads.")]).toEqual([[M1], true, {}]);
});

test("reading right after Mark unread counts as later", async () => {
  const version = Date.now();
  dispatch("MESSAGE_ACK", { channel_id: TEXT, message_id: M1, manual: true, version });
  queueMark(TEXT, M3, false);
  await wait(1500);
  expect(sendReadMarks.mock.lastCall?.[0].read_states).toMatchObject([{ message_id: M3, read_at: version }]);
});

test("Undo reaches the server after a mark that went into a stalled socket", async () => {
  sendReadMarks.mockReturnValue(true);
  http.mockRejectedValue(new TypeError("offline"));
  receive("MESSAGE_CREATE", message(M3));
  const { undo } = markRead([storedChannel(TEXT)]);
  await wait(4000);
  expect(sent()).toContain(M3);
  await undo();
  await wait(10_000);
  http.mockClear().mockResolvedValue(new Response(null, { status: 204 }));
  await wait(10_000);
  expect(JSON.parse(http.mock.lastCall?.[1].body as string)).toMatchObject({ read_states: [{ message_id: M2, manual: true }] });
  expect([reads[TEXT]?.last, readAll("reads.")]).toEqual([M2, {}]);
});

test("a logout sends the marks first", async () => {
  tokenIs("token");
  await logOut();
  await wait(1);
  expect(routes()).toEqual(["ack-bulk", "logout"]);
});
