// Handlers that maintain channels and threads.
import { expect, vi } from "vitest";
import { P } from "../../src/core/guilds/permissions.ts";
import { channels } from "../../src/store/guilds/channels.ts";
import { nameIn } from "../../src/store/guilds/guilds.ts";
import { messages } from "../../src/store/messages/messages.ts";
import { setPlace } from "../../src/store/shell/place.ts";
import "../../src/store/threads/posts.ts";
import { updateCounts } from "../../src/store/moderation/retention/rules.ts";
import { slowUntil } from "../../src/store/messages/slow.ts";
import { noteThreadMembers, threadMembers } from "../../src/store/threads/threadMembers.ts";
import { typingIn } from "../../src/store/messages/typing.ts";
import { isUnknown, noteUnknown } from "../../src/store/guilds/unknown.ts";
import { ann, bob, cat, channel, FORUM, GROUP, GUILD, guild, M1, M2, M3, member, message, NEW, OTHER_GUILD, OTHER_TEXT, ready, receive, ROLE, TEXT, THREAD, thread, VOICE } from "../support/session.ts";
import type { Row, Table } from "./table.ts";

const ids = () => Object.keys(channels);
const recipients = () => channels[GROUP]?.recipient_ids;
const messageCount = () => channels[THREAD]?.message_count;
const hasJoined = (id: string) => () => Boolean(channels[id]?.member);
const typing = ({ id }: { id: string }) => ({ channel_id: TEXT, user_id: id });

const MODERATE = String(P.VIEW_CHANNEL | P.MANAGE_THREADS);
const moderatorRole = (id: string) => ({ guild_id: GUILD, role: { id, permissions: MODERATE } });

/** An event that grants access lets the page ask for a refused thread again, but not for a deleted channel. */
function retriesThreads(granting: object, unrelated?: object): Row {
  return ({ sets, keeps }) => {
    const unknownIds = () => [VOICE, NEW].filter(isUnknown);
    receive("CHANNEL_DELETE", { id: VOICE });
    noteUnknown(NEW);
    if (unrelated) keeps(unrelated, unknownIds);
    sets(granting, unknownIds, [VOICE]);
  };
}

export const channelRows: Table = {
  "store/guilds/channels.ts": {
    READY: ({ sets }) => sets(ready({ guilds: [guild(GUILD, { channels: [channel(NEW)], threads: [thread(THREAD)] })] }), ids, [GROUP, NEW]),
    GUILD_CREATE: ({ sets }) => sets(guild("40", { channels: [channel(NEW)] }), () => channels[NEW]?.guild_id, "40"),
    GUILD_DELETE({ sets, keeps }) {
      keeps({ id: GUILD, unavailable: true }, ids);
      sets({ id: GUILD }, ids, [GROUP, OTHER_TEXT]);
    },
    CHANNEL_CREATE: ({ sets }) => sets({ id: NEW, type: 1, guild_id: GUILD, recipients: [cat] }, () => channels[NEW], { id: NEW, type: 1, recipient_ids: [cat.id] }),
    CHANNEL_UPDATE({ sets }) {
      const read = () => [channels[TEXT]?.name, channels[TEXT]?.link_previews, channels[TEXT]?.last_message_id];
      sets(channel(TEXT, { name: "news", link_previews: false, last_message_id: M2 }), read, ["news", false, M2]);
      sets(channel(TEXT, { last_message_id: M1 }), read, ["general", undefined, M2]);
    },
    CHANNEL_DELETE({ sets }) {
      sets({ id: TEXT }, ids, [VOICE, FORUM, GROUP, OTHER_TEXT]);
      receive("CHANNEL_CREATE", channel(NEW, { type: 4 }));
      receive("CHANNEL_UPDATE", channel(VOICE, { parent_id: NEW }));
      sets({ id: NEW }, ids, [VOICE, FORUM, GROUP, OTHER_TEXT]);
    },
    CHANNEL_RECIPIENT_ADD({ sets, keeps }) {
      sets({ channel_id: GROUP, user: cat }, recipients, [bob.id, cat.id]);
      keeps({ channel_id: GROUP, user: cat }, recipients);
    },
    CHANNEL_RECIPIENT_REMOVE({ sets }) {
      receive("CHANNEL_RECIPIENT_ADD", { channel_id: GROUP, user: cat });
      sets({ channel_id: GROUP, user: bob }, recipients, [cat.id]);
    },
    CHANNEL_PINS_UPDATE({ sets }) {
      sets({ channel_id: TEXT, last_pin_timestamp: "2024-01-01" }, () => channels[TEXT]?.last_pin_timestamp, "2024-01-01");
      sets({ channel_id: TEXT }, () => channels[TEXT]?.last_pin_timestamp, null);
    },
    THREAD_CREATE({ sets, keeps }) {
      keeps(thread(NEW, { parent_id: "99" }), ids);
      keeps(thread(M1, { newly_created: true }), () => channels[TEXT]?.last_message_id);
      keeps(thread(M2, { parent_id: FORUM }), () => channels[FORUM]?.last_message_id);
      sets(thread(M3, { parent_id: FORUM, newly_created: true }), () => [channels[M3]?.parent_id, channels[FORUM]?.last_message_id], [FORUM, M3]);
    },
    THREAD_UPDATE: ({ sets }) => sets(thread(THREAD, { name: "Tea" }), () => [channels[THREAD]?.name, hasJoined(THREAD)()], ["Tea", true]),
    POST_SUMMARY_UPDATE({ sets, keeps }) {
      receive("THREAD_UPDATE", thread(THREAD, { solved: true }));
      sets(thread(THREAD, { replied: true }), () => [channels[THREAD]?.solved, channels[THREAD]?.replied], [undefined, true]);
      keeps(thread(NEW), ids);
    },
    THREAD_DELETE: ({ sets }) => sets({ id: THREAD }, ids, [TEXT, VOICE, FORUM, GROUP, OTHER_TEXT]),
    THREAD_LIST_SYNC: ({ sets }) => sets({ threads: [thread(NEW), thread("31")], members: [{ id: NEW }] }, ids, [...ids(), NEW]),
    THREAD_MEMBER_UPDATE({ sets }) {
      receive("THREAD_CREATE", thread(NEW));
      sets({ id: NEW }, hasJoined(NEW), true);
    },
    THREAD_MEMBERS_UPDATE({ sets, keeps }) {
      keeps({ id: THREAD, removed_member_ids: [bob.id] }, hasJoined(THREAD));
      sets({ id: THREAD, removed_member_ids: [ann.id] }, hasJoined(THREAD), false);
      keeps({ id: THREAD, added_members: [{ user_id: bob.id }] }, hasJoined(THREAD));
      sets({ id: THREAD, added_members: [{ user_id: ann.id }] }, hasJoined(THREAD), true);
      receive("THREAD_CREATE", thread(NEW, { type: 12, member: {} }));
      sets({ id: NEW, removed_member_ids: [ann.id] }, () => channels[NEW], undefined);
    },
    MESSAGE_CREATE({ sets, keeps }) {
      sets(message(M1, { channel_id: THREAD }), () => [messageCount(), channels[THREAD]?.last_message_id], [6, M1]);
      keeps(message(M1, { channel_id: THREAD }), messageCount);
    },
    MESSAGE_DELETE({ sets, keeps }) {
      sets({ channel_id: THREAD, id: "71" }, messageCount, 4);
      keeps({ channel_id: THREAD, id: "71" }, messageCount);
    },
    MESSAGE_DELETE_BULK: ({ sets }) => sets({ channel_id: THREAD, ids: [THREAD, "72", "73"] }, messageCount, 3),
  },
  "store/threads/threadMembers.ts": {
    READY({ sets }) {
      noteThreadMembers(THREAD, [ann.id]);
      sets(ready(), () => threadMembers[THREAD], undefined);
    },
    THREAD_MEMBERS_UPDATE({ sets, keeps }) {
      const update = { id: THREAD, added_members: [{ user_id: cat.id, member: member(cat, { nick: "Kit" }) }], removed_member_ids: [bob.id] };
      keeps(update, () => threadMembers[THREAD]);
      noteThreadMembers(THREAD, [ann.id, bob.id]);
      sets(update, () => threadMembers[THREAD]?.map((id) => nameIn(GUILD, id)), ["ann", "Kit"]);
    },
  },
  "store/threads/posts.ts": {
    MESSAGE_CREATE({ sets, keeps }) {
      receive("THREAD_CREATE", thread(NEW, { parent_id: FORUM }));
      keeps(message(NEW, { channel_id: NEW }), () => messages[NEW]);
      setPlace({ guild: GUILD, channel: FORUM, message: null });
      keeps(message(M1, { channel_id: NEW }), () => messages[M1]);
      sets(message(NEW, { channel_id: NEW }), () => messages[NEW]?.content, "hello");
    },
  },
  "store/guilds/unknown.ts": {
    READY({ sets }) {
      noteUnknown(NEW);
      sets(ready(), () => isUnknown(NEW), false);
    },
    CHANNEL_DELETE: ({ sets }) => sets({ id: TEXT }, () => [TEXT, VOICE].filter(isUnknown), [TEXT]),
    THREAD_DELETE: ({ sets }) => sets(thread(THREAD), () => [TEXT, THREAD].filter(isUnknown), [THREAD]),
    GUILD_CREATE: retriesThreads(guild(OTHER_GUILD)),
    CHANNEL_CREATE: retriesThreads(channel(TEXT), { id: GROUP, type: 3 }),
    CHANNEL_UPDATE: retriesThreads(channel(TEXT, { permission_overwrites: [{ id: ann.id, type: 1, allow: MODERATE, deny: "0" }] }), channel(TEXT)),
    GUILD_UPDATE: retriesThreads({ id: GUILD, owner_id: ann.id }, { id: GUILD, name: "Cave" }),
    GUILD_ROLE_UPDATE: retriesThreads(moderatorRole(GUILD), moderatorRole(ROLE)),
    GUILD_MEMBER_UPDATE(delivery) {
      receive("GUILD_ROLE_UPDATE", moderatorRole(ROLE));
      return retriesThreads(member(ann, { roles: [ROLE] }), member(ann))(delivery);
    },
  },
  "store/moderation/retention/rules.ts": {
    GUILD_UPDATE: ({ invalidates }) => invalidates({ id: GUILD }, () => updateCounts[GUILD]),
    CHANNEL_UPDATE: ({ invalidates }) => invalidates(channel(TEXT), () => updateCounts[TEXT]),
    GUILD_AUDIT_LOG_ENTRY_CREATE: ({ invalidates }) => invalidates({ id: NEW, guild_id: GUILD, action_type: 75 }, () => updateCounts[GUILD]),
  },
  "store/messages/slow.ts": {
    MESSAGE_CREATE({ sets, keeps }) {
      receive("CHANNEL_UPDATE", channel(TEXT, { rate_limit_per_user: 30 }));
      keeps(message(M1), () => slowUntil(TEXT));
      sets(message(M2, { author: ann }), () => slowUntil(TEXT), Date.now() + 30_000);
      vi.advanceTimersByTime(1000);
      sets(message(M3, { type: 20, interaction_metadata: { user: ann } }), () => slowUntil(TEXT), Date.now() + 30_000);
    },
  },
  "store/messages/typing.ts": {
    TYPING_START({ sets, keeps }) {
      const names = () => typingIn(TEXT).map((id) => nameIn(GUILD, id));
      keeps(typing(ann), names);
      sets(typing(bob), names, ["bob"]);
      sets({ ...typing(cat), guild_id: GUILD, member: member(cat, { nick: "Kit" }) }, names, ["bob", "Kit"]);
      vi.advanceTimersByTime(9000);
      keeps(typing(cat), names);
      vi.advanceTimersByTime(1000);
      expect(names()).toEqual(["Kit"]);
    },
    MESSAGE_CREATE({ sets, keeps }) {
      for (const typist of [bob, cat]) receive("TYPING_START", typing(typist));
      keeps(message(M1, { channel_id: THREAD }), () => typingIn(TEXT));
      sets(message(M2), () => typingIn(TEXT), [cat.id]);
    },
  },
};
