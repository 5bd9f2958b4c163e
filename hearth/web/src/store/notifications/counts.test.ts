// @vitest-environment happy-dom
import { beforeEach, expect, test } from "vitest";
import { ann, bob, cat, GROUP, GUILD, logIn, M1, M2, M3, message, receive, TEXT } from "../../../tests/support/session.ts";
import { dmCount, homeCount, inboxCount } from "./counts.ts";
import { guildBadge, isUnreadMention, mentionsIn } from "./reads.ts";
import { channelsWithNews } from "./unreadList.ts";

const MENTIONS = [M1, M2].map((id) => message(id, { mentions: [ann] }));
const mute = (more: object) => ({ guild_id: GUILD, channel_overrides: [], ...more });

beforeEach(() => {
  logIn();
  for (const one of MENTIONS) receive("MESSAGE_CREATE", one);
  receive("MESSAGE_CREATE", message(M3, { channel_id: GROUP, guild_id: undefined }));
  receive("RELATIONSHIP_ADD", { id: cat.id, type: 3, user: cat });
});

test.each<[string, string, object, number]>([
  ["a muted channel", "USER_GUILD_SETTINGS_UPDATE", mute({ channel_overrides: [{ channel_id: TEXT, muted: true }] }), 2],
  ["a muted community", "USER_GUILD_SETTINGS_UPDATE", mute({ muted: true }), 2],
  ["reading half on another device", "MESSAGE_ACK", { channel_id: TEXT, message_id: M1 }, 1],
  ["reading all", "MESSAGE_ACK", { channel_id: TEXT, message_id: M2 }, 0],
  ["losing the channel", "CHANNEL_DELETE", { id: TEXT, guild_id: GUILD }, 0],
  ["leaving the community", "GUILD_DELETE", { id: GUILD }, 0],
  ["an outgoing friend request", "RELATIONSHIP_ADD", { id: bob.id, type: 4, user: bob }, 2],
])("the counts agree with their lists after %s", (_, event, payload, expected) => {
  receive(event, payload);
  const unreadRows = channelsWithNews().filter((channel) => channel.guild_id);
  expect(inboxCount()).toBe(expected);
  expect(guildBadge(GUILD).mentions).toBe(expected);
  expect(MENTIONS.filter(isUnreadMention)).toHaveLength(expected);
  expect(unreadRows.reduce((total, channel) => total + mentionsIn(channel), 0)).toBe(expected);
  expect([dmCount(), homeCount()]).toEqual([2, expected + 2]);
});

test.each([
  ["requested", 3],
  ["started", 2],
] as const)("a DM counts the notice that encryption was %s as the server does", (encryption, expected) => {
  const id = String(BigInt(M3) + 1n);
  receive("MESSAGE_CREATE", message(id, { channel_id: GROUP, guild_id: undefined, encryption }));
  expect(dmCount()).toBe(expected);
});
