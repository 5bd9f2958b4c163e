// @vitest-environment happy-dom
import { createRoot } from "solid-js";
import { beforeEach, expect, test, vi } from "vitest";
import { channel, FORUM, GUILD, guild, M1, M2, M3, ready, receive, TEXT, thread } from "../../../tests/support/session.ts";
import { hasNews } from "../../store/notifications/reads.ts";
import { channels } from "../../store/guilds/channels.ts";
import { connectionIs } from "../../store/users/session.ts";
import "../threads/threads.ts";
import { prefetched, startPrefetching } from "./prefetch.ts";

vi.hoisted(() => vi.useFakeTimers());

let requests: string[];
const save = vi.fn<() => void>();

beforeEach(() => {
  requests = [];
  vi.stubGlobal("fetch", (url: string) => {
    requests.push(url);
    const posts = { threads: [thread(M2, { parent_id: FORUM })], members: [] };
    return Promise.resolve(Response.json(url.includes("/search") ? posts : url.includes("/retention") ? { rules: [] } : []));
  });
  const many = Array.from({ length: 30 }, (_, index) => channel(String(100 + index), { last_message_id: M1 }));
  const first = [channel(TEXT, { nsfw: true, last_message_id: M3 }), channel(FORUM, { type: 15, last_message_id: M2 })];
  receive("READY", ready({ guilds: [guild(GUILD, { channels: [...first, ...many] })] }));
  connectionIs("ready");
  return createRoot((dispose) => {
    startPrefetching(save);
    return dispose;
  });
});

test("a round is bounded, includes new posts, and respects the age gate", async () => {
  while (!save.mock.calls.length) await vi.advanceTimersToNextTimerAsync().then(vi.dynamicImportSettled);
  expect(prefetched.slice(0, 2)).toEqual([M2, "100"]);
  expect(requests).toHaveLength(19);
  expect(Object.values(channels).filter(hasNews)).toHaveLength(32);
});

test("nothing is requested soon after connecting or reconnecting", async () => {
  await vi.advanceTimersByTimeAsync(29_000);
  connectionIs("waiting");
  await vi.advanceTimersByTimeAsync(60_000);
  connectionIs("ready");
  await vi.advanceTimersByTimeAsync(29_000);
  expect(requests).toEqual([]);
});
