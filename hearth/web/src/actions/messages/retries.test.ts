// @vitest-environment happy-dom
import { beforeEach, expect, test, vi } from "vitest";
import { ann, GROUP, loadHistory, logIn, M1, M2, message, receive, TEXT } from "../../../tests/support/session.ts";
import { request } from "../../api/client.ts";
import { newKey } from "../../api/idempotency.ts";
import type { Invocation } from "../../core/bots/interactions.ts";
import { sampleClock } from "../../core/time/serverClock.ts";
import { view } from "../../store/messages/messages.ts";
import { draftOf, enqueue, leave, outbox, settle } from "../../store/messages/outbox.ts";
import { uploads } from "../../store/messages/uploads.ts";
import { noteRead, readingIs } from "../../store/notifications/reads.ts";
import { keep, readAll } from "../../store/shell/kept.ts";
import { setPlace } from "../../store/shell/place.ts";
import { connectionIs } from "../../store/users/session.ts";
import { runCommand } from "../bots/interactions.ts";
import { replaceAddress } from "../webhooks/webhooks.ts";
import { remove } from "./messages.ts";
import { postMessage } from "./post.ts";
import { schedule } from "./scheduled.ts";
import { flush, retry, send, takeBack } from "./send.ts";
import { sendUnfinished } from "./unfinished.ts";

vi.hoisted(() => vi.useFakeTimers());

const NOW = Date.UTC(2027, 0, 1);
const YEAR_MS = 365 * 86_400_000;

let sent: { method?: string; key: string | null; replay: string | null; body: Record<string, unknown> }[];

function respond(status: number, reply: object = {}): void {
  vi.stubGlobal("fetch", (_: string, { method, headers, body, signal }: RequestInit) => {
    signal?.throwIfAborted();
    const form = typeof body === "string" ? (JSON.parse(body) as Record<string, unknown>) : {};
    const fields = new Headers(headers);
    sent.push({ method, key: fields.get("Idempotency-Key"), replay: fields.get("X-Hearth-No-Replay"), body: form });
    return Promise.resolve(new Response(JSON.stringify(status < 400 ? reply : { code: 0, ...reply }), { status }));
  });
}

/** Submit a form, and return the key of its request. */
async function submit(status: number, name = "a"): Promise<string | null | undefined> {
  respond(status);
  await request("POST", "/guilds", { body: { name } }).catch(() => {});
  return sent.at(-1)?.key;
}

beforeEach(() => {
  localStorage.clear();
  sent = [];
  leave();
  logIn();
  connectionIs("ready");
  sampleClock(NOW, 0);
});

test.each([200, 409])("a form keeps its key until the status %i settles it", async (status) => {
  const key = await submit(500);
  expect(localStorage.getItem("hearth.requestKeys")).toContain(key);
  expect(await submit(200, "another form")).not.toBe(key);
  expect([await submit(403), await submit(status)]).toEqual([key, key]);
  expect(await submit(200)).not.toBe(key);
});

test("a retry is dated by the server's clock, and ends if its message was deleted", async () => {
  vi.setSystemTime(NOW + YEAR_MS);
  respond(500);
  send(TEXT, { content: "hi" });
  await vi.advanceTimersByTimeAsync(100);
  respond(404, { code: 10008 });
  await vi.advanceTimersByTimeAsync(1000);
  expect(sent.map(({ body }) => body.first_attempt_ms)).toEqual([undefined, NOW]);
  expect(outbox).toHaveLength(0);
});

test("an old message with an unknown outcome waits for its author", async () => {
  enqueue({ nonce: "1", channel_id: TEXT, content: "hi", at: NOW - YEAR_MS });
  respond(409, { code: 990402 });
  flush();
  await vi.advanceTimersByTimeAsync(10_000);
  expect(outbox[0]?.failed).toContain("may have gone through");
  respond(200, message(M1));
  retry("1");
  await vi.advanceTimersByTimeAsync(100);
  expect(sent.map(({ body }) => body.first_attempt_ms)).toEqual([NOW - YEAR_MS, undefined]);
});

test("a message that another tab discards leaves this one too", async () => {
  enqueue({ nonce: "1", channel_id: TEXT, content: "hi", at: NOW });
  localStorage.clear();
  dispatchEvent(new StorageEvent("storage", { key: `hearth.outbox.${ann.id}.1` }));
  await vi.advanceTimersByTimeAsync(200);
  expect(outbox).toHaveLength(0);
});

test.each<[string, object[], string[]]>([
  ["go first", [{}, {}], ["0", "1", "mine"]],
  ["go first even if their tab's clock is ahead", [{ at: NOW + 900 }], ["0", "mine"]],
  ["stay if they have failed or are for another channel", [{ failed: "No" }, { channel_id: GROUP }], ["mine"]],
  ["stay if they wait for an upload", [{}, { uploading: true }, { inOrder: true }], ["0", "mine"]],
])("another tab's unsent messages %s", async (_, stored, order) => {
  for (const [index, more] of stored.entries()) {
    const nonce = String(index);
    keep(`outbox.${ann.id}.${nonce}`, { nonce, channel_id: TEXT, content: nonce, at: NOW - 5000 + index, ...more });
  }
  respond(200, message("5", { author: ann }));
  send(TEXT, { content: "mine" });
  await vi.advanceTimersByTimeAsync(100);
  expect(sent.map(({ body }) => body.content)).toEqual(order);
});

test("a deletion is stored only while it is under way", async () => {
  respond(200);
  const deleting = remove(message(M1));
  expect(Object.values(readAll("unfinished."))).toMatchObject([{ method: "DELETE" }]);
  await deleting;
  expect(readAll("unfinished.")).toEqual({});
});

test.each([
  [200, { edited_timestamp: null }, ["GET", "PATCH"], ""],
  [200, { edited_timestamp: "later", content: "new" }, ["GET"], ""],
  [200, { edited_timestamp: "later", content: "other" }, ["GET"], "new"],
  [403, {}, ["GET"], "new"],
])("a closed page's edit meets status %i and %j", async (status, current, methods, draft) => {
  const report = vi.fn<(text: string) => void>();
  const change = { id: "1", method: "PATCH", body: { content: "new" }, editedAt: null };
  keep(`unfinished.${ann.id}./channels/${TEXT}/messages/${M1}`, change);
  respond(status, current);
  await sendUnfinished(report);
  expect(sent.map(({ method }) => method)).toEqual(methods);
  expect(draftOf(TEXT)).toBe(draft);
  expect(report).toHaveBeenCalledTimes(draft ? 1 : 0);
  expect(readAll("unfinished.")).toEqual({});
});

test.each([
  ["PUT", "polls/1/answers/@me", 5, 1],
  ["PUT", "polls/1/answers/@me", 120, 0],
  ["DELETE", "messages/pins/1", 120, 0],
  ["DELETE", "messages/1", 120, 1],
])("a closed page's %s %s is sent or reported after %i s", async (method, path, ageS, requests) => {
  const report = vi.fn<(text: string) => void>();
  keep(`unfinished.${ann.id}./channels/${TEXT}/${path}`, { id: newKey(), method });
  await vi.advanceTimersByTimeAsync(ageS * 1000);
  respond(200);
  await sendUnfinished(report);
  expect([sent.length, report.mock.calls.length]).toEqual([requests, 1 - requests]);
});

test.each<[string, () => Promise<unknown>]>([
  ["form", () => request("POST", "/guilds")],
  ["forward", () => postMessage(TEXT, {})],
  ["command", () => runCommand({ channelId: TEXT, command: { name: "ban" } } as Invocation)],
])("a %s that is submitted again doesn't accept the earlier result", async (_, press) => {
  for (const status of [500, 409, 200]) {
    respond(status);
    await press().catch(() => {});
  }
  expect(sent.map(({ replay }) => replay)).toEqual([null, "1", null]);
});

test("a role menu that is submitted again uses the message of the lost attempt", async () => {
  for (const status of [500, 200]) {
    respond(status);
    await postMessage(TEXT, {}, "form").catch(() => {});
  }
  expect(sent.map(({ replay }) => replay)).toEqual([null, null]);
  expect(sent[1]?.key).toBe(sent[0]?.key);
});

test("scheduling the same text for another time doesn't move the earlier message", async () => {
  const planned = { channelId: TEXT, content: "hi" };
  respond(500);
  await schedule(planned, NOW).catch(() => {});
  respond(200, { id: "1", scheduled_at: new Date(NOW).toISOString() });
  await expect(schedule(planned, NOW + YEAR_MS)).rejects.toThrow("already went through");
  expect(sent.map(({ method }) => method)).not.toContain("PATCH");
});

test.each([
  ["another tab discards it", () => settle("1")],
  ["its author logs out", leave],
])("a message that waits for slow mode stays unsent if %s", async (_, withdraw) => {
  enqueue({ nonce: "1", channel_id: TEXT, content: "hi", at: NOW });
  respond(429, { code: 20016, retry_after: 30 });
  flush();
  await vi.advanceTimersByTimeAsync(100);
  withdraw();
  respond(200, message(M1));
  await vi.advanceTimersByTimeAsync(31_000);
  expect(sent).toHaveLength(1);
});

test("a voice message that is taken back keeps its recording", () => {
  const file = { uploaded: "a", filename: "voice.ogg", spoken: { seconds: 1, waveform: "" } };
  enqueue({ nonce: "1", channel_id: TEXT, content: "", at: NOW, files: [file], failed: "Refused" });
  takeBack("1");
  expect(uploads.map(({ uploaded }) => uploaded)).toEqual(["a"]);
});

test("a command is a retry after a failure, but not while an equal one is under way", async () => {
  const roll = () => runCommand({ channelId: TEXT, command: { name: "roll" } } as Invocation).catch(() => {});
  respond(500);
  await roll();
  respond(200);
  await Promise.all([roll(), roll()]);
  expect(sent.map(({ key }) => key === sent[0]?.key)).toEqual([true, true, false]);
});

test("replacing a webhook's URL is never taken for an earlier attempt", async () => {
  respond(500);
  await replaceAddress("1").catch(() => {});
  respond(200);
  await replaceAddress("1");
  expect(new Set(sent.map(({ key }) => key)).size).toBe(2);
});

test("a text that was written offline doesn't wait for another tab's upload", async () => {
  enqueue({ nonce: "1", channel_id: TEXT, content: "a video", at: NOW, uploading: true });
  connectionIs("waiting");
  respond(200, message(M1));
  send(TEXT, { content: "Running late" });
  connectionIs("ready");
  flush();
  await vi.advanceTimersByTimeAsync(100);
  expect(sent.map(({ body }) => body.content)).toEqual(["Running late"]);
});

test.each([null, GROUP])("a dialog's message leaves a backlog unread, with %s on screen", async (channel) => {
  setPlace({ guild: "@me", channel, message: null });
  noteRead(GROUP, M1);
  respond(500);
  await postMessage(GROUP, { content: "An invite" }).catch(() => {});
  noteRead(GROUP, M2);
  respond(200);
  await postMessage(GROUP, { content: "An invite" });
  expect(sent.map(({ body }) => body.last_read_id)).toEqual([M1, M2]);
  expect(sent[1]?.key).toBe(sent[0]?.key);
  setPlace({ guild: null, channel: null, message: null });
});

test.each([
  ["isn't on screen", false, false, false, M1],
  ["isn't on screen and is marked as unread", false, false, true, M1],
  ["is shown above its unread messages", true, false, false, M1],
  ["is shown above its unread messages and is marked as unread", true, false, true, M1],
  ["is read at its end", true, true, false, M2],
  ["is read at its end and is marked as unread", true, true, true, M1],
])("the read position of a message to a conversation that %s", async (_, isShown, isAtEnd, manual, position) => {
  loadHistory(message(M1, { channel_id: GROUP }), message(M2, { channel_id: GROUP }));
  receive("MESSAGE_ACK", { channel_id: GROUP, message_id: M1, manual });
  view(GROUP, isShown);
  readingIs(GROUP, () => isAtEnd);
  respond(403);
  send(GROUP, { content: "A comment" });
  view(GROUP, false);
  readingIs(GROUP, null);
  await vi.advanceTimersByTimeAsync(100);
  expect(sent.map(({ body }) => body.last_read_id)).toEqual([position]);
});
