// @vitest-environment happy-dom
// What a page shows doesn't depend on how long it has been open. The page walk searches for more such cases.
import { cleanup, render, screen } from "@solidjs/testing-library";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { loadThread } from "../src/actions/threads/meeting.ts";
import ThreadBar from "../src/parts/threads/ThreadBar.tsx";
import { channelName } from "../src/store/guilds/channels.ts";
import { connectionIs } from "../src/store/users/session.ts";
import { bob, cat, channel, GROUP, logIn, NEW, receive, storedChannel, TEXT, THREAD, thread, user } from "./support/session.ts";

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
