// @vitest-environment happy-dom
import { createRoot } from "solid-js";
import { expect, test, vi } from "vitest";
import { ann, logIn, M1, M2, M3, message, receive, storedChannel, TEXT } from "../../../../tests/support/session.ts";
import { place } from "../../../store/messages/messages.ts";
import { lastRead } from "../../../store/notifications/reads.ts";
import { onStale } from "../../../store/notifications/stale.ts";
import { unreadNews } from "./unread.ts";

vi.hoisted(() => vi.useFakeTimers());

test("new messages are counted once, without a request", async () => {
  const server = vi.fn(() => Promise.resolve(Response.json({ count: 70, capped: false })));
  vi.stubGlobal("fetch", server);
  logIn();
  place(TEXT, [message(M2)], "newest", { atStart: false, atEnd: true });
  const news = createRoot(() => unreadNews(TEXT, () => M1));
  await vi.advanceTimersByTimeAsync(100);
  receive("MESSAGE_CREATE", message(M3));
  receive("MESSAGE_CREATE", message(M3));
  await vi.advanceTimersByTimeAsync(5000);
  expect([news.count(), server.mock.calls.length]).toEqual([71, 1]);
});

test("own messages don't count after Mark unread", () => {
  logIn();
  const other = { ...ann, id: "99" };
  place(TEXT, [message(M2, { author: ann }), message(M3, { author: other })], "newest", { atStart: true, atEnd: true });
  receive("MESSAGE_ACK", { channel_id: TEXT, message_id: M1, manual: true });
  const news = createRoot(() => unreadNews(TEXT, () => M1));
  expect([news.count(), news.first()]).toEqual([1, M2]);
});

test("an own message that landed behind unread ones leaves the read position", () => {
  logIn();
  receive("MESSAGE_CREATE", message(M2, { author: ann, keeps_unread: false }));
  receive("MESSAGE_CREATE", message(M3, { author: ann, keeps_unread: true }));
  expect(lastRead(storedChannel(TEXT))).toBe(M2);
});

test("the server is asked if another device writes behind unread messages", () => {
  const recount = vi.fn<(id: string) => void>();
  logIn();
  receive("MESSAGE_ACK", { channel_id: TEXT, message_id: M1 });
  receive("MESSAGE_CREATE", message(M2, { author: { ...ann, id: "99" } }));
  onStale(recount);
  receive("MESSAGE_CREATE", message(M3, { author: ann }));
  expect(lastRead(storedChannel(TEXT))).toBe(M1);
  expect(recount).toHaveBeenCalledWith(TEXT, "user");
});
