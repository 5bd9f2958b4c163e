// @vitest-environment happy-dom
// What a page shows doesn't depend on how long it has been open. The page walk searches for more such cases.
import { cleanup, render, renderHook, screen } from "@solidjs/testing-library";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { loadThread } from "../src/actions/threads/meeting.ts";
import { findThreads } from "../src/actions/threads/threads.ts";
import { Forwarded } from "../src/parts/messages/copies/Forwarded.tsx";
import { foundThreads } from "../src/parts/threads/found.ts";
import ThreadBar from "../src/parts/threads/ThreadBar.tsx";
import { channelName } from "../src/store/guilds/channels.ts";
import { connectionIs } from "../src/store/users/session.ts";
import {
  ann,
  bob,
  cat,
  channel,
  GROUP,
  GUILD,
  logIn,
  M1,
  M2,
  message,
  NEW,
  receive,
  storedChannel,
  TEXT,
  THREAD,
  thread,
  user,
} from "./support/session.ts";

const server = vi.fn<(url: string) => Promise<Response>>();

beforeEach(() => {
  vi.stubGlobal("fetch", server.mockReset());
  logIn();
  connectionIs("ready");
});

afterEach(cleanup);

test("an unnamed group's title doesn't depend on the order of joining", () => {
  receive("CHANNEL_UPDATE", { id: GROUP, type: 3, recipients: [user("4", "dan"), bob] });
  expect(channelName(storedChannel(GROUP))).toBe("bob, dan");
  receive("CHANNEL_RECIPIENT_ADD", { channel_id: GROUP, user: cat });
  expect(channelName(storedChannel(GROUP))).toBe("bob, cat, dan");
});

test("a thread names a creator who has left", async () => {
  server.mockResolvedValue(Response.json(user("5", "eve")));
  receive("THREAD_UPDATE", thread(THREAD, { owner_id: "5" }));
  render(() => <ThreadBar thread={storedChannel(THREAD)} />);
  await screen.findByText(/Started by .?eve/);
  expect(server.mock.calls.map(([url]) => url)).toEqual(["/api/v10/users/5"]);
});

test("a thread is requested again if access returns before the refusal arrives", async () => {
  server.mockResolvedValueOnce(Response.json({ code: 50001, message: "Missing Access" }, { status: 403 }));
  server.mockResolvedValueOnce(Response.json(thread(NEW)));
  const loading = loadThread(NEW);
  receive("CHANNEL_CREATE", channel(TEXT));
  await loading;
  expect(storedChannel(NEW)).toMatchObject({ parent_id: TEXT });
});

test("a late response doesn't bring a deleted thread back, but an undo does", async () => {
  server.mockResolvedValue(Response.json(thread(THREAD)));
  const loading = loadThread(THREAD);
  receive("THREAD_DELETE", thread(THREAD));
  await loading;
  expect(storedChannel(THREAD)).toBeUndefined();
  receive("THREAD_CREATE", thread(THREAD));
  expect(storedChannel(THREAD)).toBeDefined();
});

test.each([
  ["its link", () => loadThread(THREAD), () => thread(THREAD)],
  ["a list", () => findThreads(TEXT, { sort_by: "creation_time" }, 0), () => ({ threads: [thread(THREAD)], members: [] })],
])("an archived thread, whose undo has no event, returns through %s", async (_, load, body) => {
  receive("THREAD_DELETE", thread(THREAD));
  server.mockResolvedValue(Response.json(body()));
  await load();
  expect(storedChannel(THREAD)).toBeDefined();
});

test("a forward links to a thread that the user hasn't joined", async () => {
  server.mockResolvedValue(Response.json(thread(NEW, { name: "Tea" })));
  const source = { type: 1, guild_id: GUILD, channel_id: NEW, message_id: M1 };
  const forward = message(M2, { message_reference: source, timestamp: "2024-01-01T00:00:00Z" });
  render(() => <Forwarded message={forward}>hello</Forwarded>);
  expect((await screen.findByRole("button")).textContent).toContain("#Tea");
});

test("an open thread list gains the private threads when the user becomes a moderator", async () => {
  server.mockResolvedValueOnce(Response.json({ threads: [], members: [] }));
  const { result: list } = renderHook(() => foundThreads(TEXT, () => ({ sort_by: "last_message_time" })));
  await expect.poll(list.phase).toBe("all");
  server.mockResolvedValueOnce(Response.json({ threads: [thread(NEW, { type: 12 })], members: [] }));
  receive("GUILD_UPDATE", { id: GUILD, owner_id: ann.id });
  await expect.poll(() => list.threads().map(({ id }) => id)).toEqual([NEW]);
});
