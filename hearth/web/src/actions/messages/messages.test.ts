// Read marks after a refusal, and loads at the same time, with a stand-in for the server.
import { afterEach, expect, test, vi } from "vitest";
import type { Message } from "../../core/api/types.ts";
import { apply } from "../../store/index.ts";
import { HISTORY_END, placesAfterLoss } from "../../store/messages/losses.ts";
import { messages, place, stretches } from "../../store/messages/messages.ts";
import { reads } from "../../store/notifications/reads.ts";
import { around, open, present, unread } from "./messages.ts";

afterEach(() => vi.unstubAllGlobals());

test("a channel stays read if the server refuses to mark it as unread", async () => {
  vi.stubGlobal("fetch", async () => new Response('{"code": 50001, "message": "Missing Access"}', { status: 403 }));
  const read_state = [{ id: "7", last_message_id: "500", mention_count: 1 }];
  apply("READY", { user: { id: "1" }, session_id: "s", private_channels: [], guilds: [], read_state });
  await expect(unread({ id: "300", channel_id: "7" } as Message)).rejects.toThrow();
  expect(reads["7"]).toMatchObject({ last: "500", mentions: 1, manual: false });
});

test("a page that is brought up to date does not replace the part of a link", async () => {
  const message = (id: string) => ({ id, channel_id: "8", author: { id: "1" }, mentions: [] }) as unknown as Message;
  let answer = () => {};
  const late = new Promise<void>((done) => (answer = done));
  vi.stubGlobal("window", {});
  vi.stubGlobal("fetch", async (url: string) => {
    const linked = url.includes("around=300");
    if (!linked) await late;
    return Response.json([message(linked ? "300" : "900")]);
  });
  place("8", [message("900")], "newest", { atEnd: true }, true);
  const opened = open("8");
  await around("8", "300");
  answer();
  await opened;
  expect(stretches["8"]?.ids).toEqual(["300"]);
});

test("an event during a load is newer than the loaded page", async () => {
  const message = { id: "900", channel_id: "9", author: { id: "1" }, mentions: [] } as unknown as Message;
  let answer = () => {};
  const late = new Promise<void>((done) => (answer = done));
  vi.stubGlobal("window", {});
  let ask = () => {};
  const asked = new Promise<void>((done) => (ask = done));
  vi.stubGlobal("fetch", async () => {
    ask();
    await late;
    return Response.json([{ ...message, content: "old" }]);
  });
  place("9", [message], "newest", { atEnd: true }, true);
  const opened = open("9");
  await asked;
  apply("MESSAGE_REACTION_ADD", { message_id: "900", user_id: "2", emoji: { id: null, name: "🔥" } });
  apply("MESSAGE_UPDATE", { id: "900", channel_id: "9", content: "new" });
  answer();
  await opened;
  expect(messages["900"]).toMatchObject({ content: "new", reactions: [{ count: 1 }] });
});

test.each([["MESSAGE_CREATE", "10"], ["MESSAGE_UPDATE", "11"]])("%s is not lost while the first page loads", async (name, channel_id) => {
  const message = { id: `${channel_id}00`, channel_id, author: { id: "2" }, mentions: [], mention_roles: [], content: "new" };
  vi.stubGlobal("window", {});
  vi.stubGlobal("fetch", vi.fn(async () => Response.json([message])).mockImplementationOnce(async () => {
    apply(name, message);
    return Response.json(name === "MESSAGE_CREATE" ? [] : [{ ...message, content: "old" }]);
  }));
  await open(channel_id);
  expect(messages[message.id]?.content).toBe("new");
});

test.each([
  ["between two messages", ["900", "300"], "301-899", ["900"]],
  ["at both ends", ["900", "300"], "0-299,901-18446744073709551615", ["300", HISTORY_END]],
  ["of a whole channel", [], "0-18446744073709551615", [HISTORY_END]],
  ["above the loaded part", Array.from({ length: 50 }, (_, n) => String(900 - n)), "10-20", []],
])("a loss %s has its place until it is repaired", async (_, ids, ranges, expected) => {
  const channelId = String(1000 + ranges.length);
  const found = ids.map((id) => ({ id, channel_id: channelId, author: { id: "1" }, mentions: [] }));
  vi.stubGlobal("fetch", async () => Response.json(found, { headers: { "X-Hearth-Gaps": ranges } }));
  await present(channelId);
  expect(placesAfterLoss(channelId)).toEqual(expected);
  vi.stubGlobal("fetch", async () => Response.json(found));
  await present(channelId);
  expect(placesAfterLoss(channelId)).toEqual([]);
});
