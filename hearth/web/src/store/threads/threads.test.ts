import { beforeEach, expect, test } from "vitest";
import type { Channel, Message } from "../../core/api/types.ts";
import { reasonOf } from "../notifications/alertRules.ts";
import { channels, expectThreads, may, noteThreads } from "../guilds/channels.ts";
import { apply } from "../index.ts";
import { setPlace } from "../shell/place.ts";
import { guildBadge, hasNews, isNewIn } from "../notifications/reads.ts";

const me = { id: "1", username: "ann", global_name: null, avatar: null };
const bob = { ...me, id: "2", username: "bob" };
const id = (n: number) => String(1100000000000000000n + BigInt(n));
const [GUILD, ROOM, FORUM, MINE, OTHER] = [id(0), id(1), id(2), id(10), id(11)];
const STATE = { archived: false, locked: false, auto_archive_duration: 60, archive_timestamp: "2020-01-01T00:00:00Z" };

const thread = (threadId: string, more: Partial<Channel> = {}): Channel => ({
  id: threadId, type: 11, guild_id: GUILD, parent_id: ROOM, owner_id: bob.id, name: "aside", message_count: 0, thread_metadata: STATE, ...more,
});

const message = (n: number, channel_id: string, more: Partial<Message> = {}): Message => ({
  id: id(n), channel_id, type: 0, author: bob, content: "", timestamp: "", edited_timestamp: null,
  mention_everyone: false, mentions: [], mention_roles: [], attachments: [], embeds: [], pinned: false, flags: 0, ...more,
});

function ready(): void {
  apply("READY", {
    user: me, session_id: "s", private_channels: [], relationships: [],
    guilds: [{
      id: GUILD, name: "Den", owner_id: "9", joined_at: "2020-01-01T00:00:00Z",
      roles: [{ id: GUILD, name: "@everyone", permissions: String(1n << 10n | 1n << 38n) }],
      members: [{ user: me, roles: [] }],
      channels: [{ id: ROOM, type: 0 }, { id: FORUM, type: 15 }],
      threads: [thread(MINE, { type: 12, member: {} }), thread(OTHER)],
    }],
  });
}

beforeEach(() => {
  setPlace({ guild: null, channel: null, message: null });
  ready();
});

test("a session begins with the joined threads, and keeps the one on screen", () => {
  expect(Object.keys(channels).sort()).toEqual([ROOM, FORUM, MINE]);
  noteThreads([thread(OTHER), thread(id(12))]);
  setPlace({ guild: GUILD, channel: OTHER, message: null });
  ready();
  setPlace({ guild: null, channel: null, message: null });
  expect(Object.keys(channels).sort()).toEqual([ROOM, FORUM, MINE, OTHER]);
});

test("a thread of others is unread and notifies only by a mention", () => {
  noteThreads([thread(OTHER)]);
  const loud = message(20, OTHER, { mention_everyone: true });
  apply("MESSAGE_CREATE", loud);
  expect([guildBadge(GUILD), reasonOf(loud)]).toEqual([{ unread: false, mentions: 0 }, null]);
  apply("THREAD_MEMBERS_UPDATE", { id: OTHER, added_members: [{ user_id: me.id }] });
  expect([guildBadge(GUILD).unread, reasonOf(loud)]).toEqual([true, "everyone"]);
});

test("a mention counts if its thread arrives after it", () => {
  apply("MESSAGE_CREATE", message(20, OTHER, { mentions: [me] }));
  apply("THREAD_CREATE", thread(OTHER, { member: {}, last_message_id: id(20) }));
  expect(guildBadge(GUILD).mentions).toBe(1);
});

test("a new post makes its forum unread and notifies, its replies do not", () => {
  apply("THREAD_CREATE", { ...thread(id(30), { parent_id: FORUM }), newly_created: true });
  expect(hasNews(channels[FORUM] as Channel)).toBe(true);
  expect([reasonOf(message(30, id(30))), reasonOf(message(31, id(30)))]).toEqual(["message", null]);
});

test("messages are counted once, and the first one not at all", () => {
  for (const one of [message(20, MINE, { type: 21 }), message(21, MINE), message(21, MINE), message(22, MINE)]) apply("MESSAGE_CREATE", one);
  expect(channels[MINE]?.message_count).toBe(2);
  for (const n of [21, 21]) apply("MESSAGE_DELETE", { channel_id: MINE, id: id(n) });
  expect(channels[MINE]?.message_count).toBe(1);
});

test("a change keeps the membership, and a lock closes the composer", () => {
  expect(may(channels[MINE], "SEND_MESSAGES")).toBe(true);
  apply("THREAD_UPDATE", thread(MINE, { type: 12, thread_metadata: { ...STATE, locked: true } }));
  expect([may(channels[MINE], "VIEW_CHANNEL"), may(channels[MINE], "SEND_MESSAGES")]).toEqual([true, false]);
});

test.each([
  ["THREAD_MEMBERS_UPDATE", { id: MINE, removed_member_ids: [me.id] }],
  ["CHANNEL_DELETE", { id: ROOM }],
])("%s takes a private thread away", (name, d) => {
  apply(name, d);
  expect(channels[MINE]).toBeUndefined();
});

test("a response doesn't undo an update that has overtaken it", () => {
  const noteSlow = expectThreads();
  apply("THREAD_UPDATE", thread(OTHER, { name: "[Deleted]" }));
  const noteLater = expectThreads();
  noteSlow([thread(OTHER, { name: "secret", member: { user_id: me.id } }), thread(MINE, { name: "renamed" })]);
  expect([channels[OTHER]?.name, channels[OTHER]?.member, channels[MINE]?.name]).toEqual(["[Deleted]", { user_id: me.id }, "renamed"]);
  noteLater([thread(OTHER, { name: "restored" })]);
  expect(channels[OTHER]?.name).toBe("restored");
});

test("a post that the person doesn't follow keeps their place, but has no badge", () => {
  noteThreads([thread(OTHER), thread(id(12), { parent_id: FORUM })]);
  apply("MESSAGE_CREATE", message(20, OTHER));
  apply("MESSAGE_CREATE", message(21, id(12)));
  const post = channels[id(12)] as Channel;
  expect(isNewIn(channels[OTHER] as Channel, id(20))).toBe(false);
  expect(isNewIn(post, id(21))).toBe(true);
  expect(hasNews(post)).toBe(false);
  expect(guildBadge(GUILD).unread).toBe(false);
});
