// @vitest-environment happy-dom
import { beforeEach, expect, test, vi } from "vitest";
import {
  ann,
  bob,
  channel,
  FORUM,
  GUILD,
  guild,
  logIn,
  M1,
  M2,
  M3,
  member,
  message,
  NEW,
  ready,
  receive,
  ROLE,
  storedChannel,
  TEXT,
  THREAD,
  thread,
} from "../../../tests/support/session.ts";
import { notePreferences, preferences } from "../../store/notifications/alerts.ts";
import { isUnread, mentionsIn } from "../../store/notifications/reads.ts";
import { startRecounts } from "./recount.ts";

vi.hoisted(() => vi.useFakeTimers());

const SERVER_COUNT = 7;
const server = vi.fn<(url: string) => Promise<Response>>();
const state = (id: string) => ({ id, last_message_id: M2, last_read_id: "0", mention_count: SERVER_COUNT, message_count: null });
const settings = (more: object) => ({ guild_id: GUILD, channel_overrides: [], ...more });
const badge = (id: string) => mentionsIn(storedChannel(id));
const settle = () => vi.advanceTimersByTimeAsync(6000);

beforeEach(() => {
  server.mockReset().mockImplementation((url) => {
    const id = /channels\/(\d+)/.exec(url)?.[1];
    return Promise.resolve(Response.json(id ? state(id) : [TEXT, THREAD, FORUM].map(state)));
  });
  vi.stubGlobal("fetch", server);
  logIn();
  notePreferences({ ...preferences, keywords: ["kiln", "Muenchen"] });
  const channels = [channel(TEXT, { last_message_id: M2 }), channel(FORUM, { type: 15, last_message_id: M1 })];
  const guilds = [guild(GUILD, { channels, threads: [thread(THREAD, { member: {}, last_message_id: M2 })] })];
  receive("READY", ready({ guilds, read_state: [TEXT, THREAD].map((id) => ({ id, mention_count: 2 })) }));
  startRecounts();
});

test.each<[string, object, string]>([
  ["MESSAGE_ACK", { channel_id: TEXT, message_id: M1 }, TEXT],
  ["RECENT_MENTION_DELETE", { channel_id: TEXT, message_id: M2 }, TEXT],
  ["MESSAGE_DELETE", { channel_id: TEXT, id: M2 }, TEXT],
  ["MESSAGE_CREATE", message(M3, { content: "in München" }), TEXT],
  ["MESSAGE_CREATE", message(M3, { components: [{ type: 1, components: [{ type: 2, label: "Kiln" }] }] }), TEXT],
  ["USER_GUILD_SETTINGS_UPDATE", settings({ channel_overrides: [{ channel_id: TEXT, muted: true }] }), THREAD],
  ["USER_GUILD_SETTINGS_UPDATE", settings({ suppress_everyone: true }), TEXT],
  ["GUILD_MEMBER_UPDATE", member(ann, { roles: [ROLE] }), TEXT],
  ["RELATIONSHIP_ADD", { id: bob.id, type: 2 }, TEXT],
  ["CHANNEL_CREATE", channel(NEW, { last_message_id: M2 }), NEW],
  ["THREAD_CREATE", thread(NEW, { member: {}, last_message_id: M2 }), NEW],
  ["THREAD_UPDATE", thread(THREAD, { message_count: 3 }), THREAD],
  ["THREAD_DELETE", { id: M1, parent_id: FORUM }, FORUM],
])("%s takes the server's count with one request (%#)", async (name, payload, id) => {
  receive(name, payload);
  await settle();
  expect([badge(id), server.mock.calls.length]).toEqual([SERVER_COUNT, 1]);
});

test("deleted spam and a left thread need no request", async () => {
  receive("MESSAGE_ACK", { channel_id: TEXT, message_id: M2 });
  receive("MESSAGE_CREATE", message(M3));
  receive("MESSAGE_DELETE", { channel_id: TEXT, id: M3 });
  receive("THREAD_MEMBERS_UPDATE", { id: THREAD, removed_member_ids: [ann.id] });
  await settle();
  expect([isUnread(storedChannel(TEXT)), badge(THREAD), server.mock.calls]).toEqual([false, 0, []]);
});

test("the end of a mute recounts, and a failed request is repeated", async () => {
  const end_time = new Date(Date.now() + 9000).toISOString();
  receive("USER_GUILD_SETTINGS_UPDATE", settings({ muted: true, mute_config: { end_time } }));
  await settle();
  server.mockClear().mockRejectedValueOnce(new TypeError("offline"));
  await settle();
  await settle();
  expect(server).toHaveBeenCalledTimes(2);
});

test.each(["MESSAGE_DELETE", "MESSAGE_UPDATE"])("a count that %s has overtaken is requested again", async (name) => {
  server.mockImplementationOnce(() => {
    receive(name, message(M1, { channel_id: NEW }));
    return Promise.resolve(Response.json({ ...state(NEW), mention_count: SERVER_COUNT + 1 }));
  });
  receive("CHANNEL_CREATE", channel(NEW, { last_message_id: M2 }));
  await settle();
  expect(badge(NEW)).toBe(SERVER_COUNT);
});
