// @vitest-environment happy-dom
// What the client does once there is more than fits into one page or batch.
import { createRoot } from "solid-js";
import { beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { loadMentionedMember } from "../src/actions/messages/markup/mentionedMembers.ts";
import { currentUrl } from "../src/actions/messages/media/fileUrls.ts";
import { open } from "../src/actions/messages/messages.ts";
import { listQueue } from "../src/actions/moderation/cases.ts";
import { queueMark, reconcileMarks, resetMarks } from "../src/actions/notifications/readMarks.ts";
import { listThreadMembers } from "../src/actions/threads/threads.ts";
import * as gateway from "../src/actions/users/session.ts";
import { withKey } from "../src/api/idempotency.ts";
import type { BulkAckPut } from "../src/core/api/schema.ts";
import { stretches, view } from "../src/store/messages/messages.ts";
import { reads } from "../src/store/notifications/reads.ts";
import { connectionIs } from "../src/store/users/session.ts";
import { ann, GUILD, loadHistory, logIn, M1, message, ready, receive, TEXT, THREAD } from "./support/session.ts";

vi.hoisted(() => vi.useFakeTimers());

const makeIds = (count: number) => Array.from({ length: count }, (_, index) => String(BigInt(M1) + BigInt(index)));

/** Answer each request with the page of `ids` that it asks for. Only `after` pages in ascending order. */
function servePages(ids: string[], toItem: (id: string) => object): void {
  vi.stubGlobal("fetch", (url: string) => {
    const query = new URL(url, location.origin).searchParams;
    const before = query.get("before");
    const after = query.get("after");
    const rest = ids.filter((id) => (!before || id < before) && (!after || id > after));
    if (!url.includes("thread-members")) rest.reverse();
    return Promise.resolve(Response.json(rest.slice(0, Number(query.get("limit"))).map(toItem)));
  });
}

beforeEach(() => {
  logIn();
  connectionIs("ready");
});

test.each([100, 250])("all %i members of a thread are listed", async (count) => {
  const ids = makeIds(count);
  servePages(ids, (id) => ({ user_id: id }));
  expect(await listThreadMembers(THREAD, GUILD)).toEqual(ids);
});

test.each([
  [2, 100],
  [4, 120],
])("%i pages of a long queue have %i cases", async (pages, count) => {
  const ids = makeIds(120);
  servePages(ids, (id) => ({ id }));
  const cases = await listQueue(GUILD, "reports", false, pages);
  expect(cases.map(({ id }) => id)).toEqual(ids.toReversed().slice(0, count));
});

test.each([
  [170, 170],
  [300, 200],
])("a reconnect that finds %i messages shows the last %i without a gap", async (count, shown) => {
  const ids = makeIds(count);
  view(TEXT);
  loadHistory(message(M1));
  receive("READY", ready({ session_id: "second" }));
  servePages(ids, message);
  await open(TEXT);
  expect(stretches[TEXT]?.ids).toEqual(ids.slice(-shown));
});

test("mentioned members are requested in batches", async () => {
  const command = vi.spyOn(gateway, "command");
  const ids = makeIds(150);
  createRoot((dispose) => {
    onTestFinished(dispose);
    for (const id of ids) loadMentionedMember(GUILD, id);
  });
  await vi.advanceTimersByTimeAsync(5000);
  expect(command.mock.calls.map(([, d]) => (d as { user_ids: string[] }).user_ids)).toEqual([ids.slice(0, 100), ids.slice(100)]);
});

test("expired URLs are refreshed in batches", async () => {
  const urls = makeIds(120).map((id) => `${location.origin}/cdn/attachments/1/${id}/a.png?ex=1&is=1&hm=ab`);
  const refresh = (url: string) => url.replace("ex=1", "ex=fffffffff");
  const sizes: number[] = [];
  vi.stubGlobal("fetch", (_: string, { body }: { body: string }) => {
    const { attachment_urls: batch } = JSON.parse(body) as { attachment_urls: string[] };
    sizes.push(batch.length);
    return Promise.resolve(Response.json({ refreshed_urls: batch.map((url) => ({ original: url, refreshed: refresh(url) })) }));
  });
  urls.forEach(currentUrl);
  await vi.waitFor(() => expect(urls.map(currentUrl)).toEqual(urls.map(refresh)));
  expect(sizes).toEqual([50, 50, 20]);
});

test("read marks are sent in batches", async () => {
  const ids = makeIds(250);
  const batches: string[][] = [];
  resetMarks({
    sendReadMarks({ nonce, read_states }: BulkAckPut & { nonce: number }) {
      batches.push(read_states.map((mark) => String(mark.channel_id)));
      reconcileMarks("READ_MARKS_STORED", nonce);
      return true;
    },
  });
  for (const id of ids) queueMark(id, M1, false);
  await vi.advanceTimersByTimeAsync(20_000);
  expect(batches).toEqual([ids.slice(0, 100), ids.slice(100, 200), ids.slice(200)]);
});

test("a badge counts more mentions than it remembers IDs", () => {
  const ids = makeIds(130);
  for (const id of ids) receive("MESSAGE_CREATE", message(id, { mentions: [ann] }));
  expect([reads[TEXT]?.mentions, reads[TEXT]?.mentionIds]).toEqual([130, ids.slice(-100)]);
});

test("only the newest keys of unanswered requests are kept", async () => {
  const lose = (identity: string) => withKey(identity, (key) => Promise.reject(new Error(key))).catch(String);
  const keys: string[] = [];
  for (const id of makeIds(101)) keys.push(await lose(id));
  expect(await lose(String(BigInt(M1) + 1n))).toBe(keys[1]);
  expect(await lose(M1)).not.toBe(keys[0]);
});
