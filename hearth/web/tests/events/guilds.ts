// Handlers that maintain guilds, their members and their moderation queues.
import { expect, vi } from "vitest";
import { createMemo, createRoot } from "solid-js";
import { loadMentionedMember } from "../../src/actions/messages/markup/mentionedMembers.ts";
import "../../src/actions/guilds/shrinking.ts";
import * as gateway from "../../src/actions/users/session.ts";
import { lastAudit } from "../../src/store/moderation/audit.ts";
import { versionOf } from "../../src/store/moderation/cases.ts";
import { guilds, hasAllMembers, memberOf, members, removalOf, roles, rolesOf } from "../../src/store/guilds/guilds.ts";
import { requestChanges } from "../../src/store/community/joinRequests.ts";
import { listKey, lists } from "../../src/store/guilds/lists.ts";
import { plannedIn } from "../../src/store/community/planned.ts";
import { connectionIs } from "../../src/store/users/session.ts";
import { statusOf } from "../../src/store/users/users.ts";
import { ann, bob, cat, GUILD, guild, M1, M2, member, message, NEW, OTHER_GUILD, ready, receive, ROLE, role } from "../support/session.ts";
import type { Row, Table } from "./table.ts";

const guildIds = () => [guilds, roles, members].map((store) => Object.keys(store));
const roleNames = () => rolesOf(GUILD).map(({ name }) => name);
const roster = () => ({ count: guilds[GUILD]?.member_count, ids: Object.keys(members[GUILD] ?? {}) });

const sound = (id: string, name: string) => ({ guild_id: GUILD, sound_id: id, name });
const changesSounds = (payload: object, expected: string[]): Row => ({ sets }) => {
  receive("GUILD_CREATE", guild(GUILD, { soundboard_sounds: [sound("1", "horn"), sound("2", "bell")] }));
  sets(payload, () => guilds[GUILD]?.sounds.map(({ name }) => name), expected);
};

const listUpdate = (...ops: object[]) => ({ guild_id: GUILD, id: "everyone", groups: [], member_count: 3, online_count: 1, ops });
const listItem = (account: object) => ({ member: member(account) });
const listed = () => lists[listKey(GUILD, "everyone")]?.items.map((item) => item && "member" in item && item.member);

const grown = { presences: [], large_guild_id: GUILD };

/** Let the guild grow and shrink, and return the requests for its members. */
function shrink(): () => object[] {
  const command = vi.spyOn(gateway, "command");
  receive("PRESENCES_UPDATE", grown);
  receive("GUILD_MEMBER_REMOVE", member(cat));
  return () => command.mock.calls.flatMap(([op, d]) => (op === 8 ? [d as object] : []));
}

const endsRequests = (payload: object): Row => ({ sets }) => {
  const requests = shrink();
  const isRepeated = () => {
    const before = requests().length;
    vi.advanceTimersByTime(10_000);
    return requests().length > before;
  };
  sets(payload, isRepeated, false);
};

const event = (id: string, name: string, more = {}) => ({ id, guild_id: GUILD, name, status: 1, ...more });
const changesEvents = (payload: object, expected: string[]): Row => ({ sets }) => {
  for (const known of [event("1", "fair"), event("2", "quiz"), event("3", "walk", { guild_id: OTHER_GUILD })]) receive("GUILD_SCHEDULED_EVENT_CREATE", known);
  sets(payload, () => [GUILD, OTHER_GUILD].flatMap(plannedIn).map(({ name }) => name).sort(), expected);
};
const guildWithEvent = guild(GUILD, { guild_scheduled_events: [event("4", "party")] });
const reloadsAttendees: Row = ({ invalidates }) => invalidates({ guild_id: GUILD }, createRoot(() => createMemo(() => plannedIn(GUILD))));

const reloadsQueue = (kind: Parameters<typeof versionOf>[0]): Row => ({ invalidates, keeps }) => {
  keeps({ guild_id: OTHER_GUILD }, () => versionOf(kind, GUILD));
  invalidates({ guild_id: GUILD }, () => versionOf(kind, GUILD));
};
const reloadsJoinRequests: Row = ({ invalidates }) => invalidates({ guild_id: GUILD }, requestChanges);

export const guildRows: Table = {
  "store/guilds/guilds.ts": {
    READY: ({ sets }) => sets(ready({ guilds: [guild(NEW), { id: GUILD, unavailable: true }] }), guildIds, Array(3).fill([NEW])),
    GUILD_CREATE({ sets }) {
      receive("GUILD_DELETE", { id: GUILD, removal: "kicked" });
      sets(guild(GUILD), () => [roleNames(), roster(), removalOf(GUILD)], [["Crew", "@everyone"], { count: 2, ids: [ann.id, bob.id] }, undefined]);
    },
    PRESENCE_UPDATE({ sets, keeps }) {
      sets({ guild_id: GUILD, user: bob, status: "idle" }, () => statusOf(bob.id), "idle");
      receive("PRESENCES_UPDATE", grown);
      keeps({ guild_id: GUILD, user: bob, status: "dnd" }, () => statusOf(bob.id));
    },
    PRESENCES_UPDATE({ sets, keeps }) {
      const size = () => [guilds[GUILD]?.large, roster().count, hasAllMembers(GUILD)];
      keeps({ presences: [] }, size);
      keeps({ presences: [], large_guild_id: NEW }, guildIds);
      sets({ presences: [], large_guild_id: GUILD }, size, [true, 251, false]);
      // The guild shrinks again, but the page has missed who came and went.
      for (let count = 251; count > 2; count -= 1) receive("GUILD_MEMBER_REMOVE", { guild_id: GUILD, user: { id: NEW } });
      expect(size()).toEqual([true, 2, false]);
    },
    GUILD_UPDATE({ sets, keeps }) {
      keeps({ id: NEW, name: "Cave" }, guildIds);
      sets({ id: GUILD, name: "Cave", member_count: 0 }, () => [guilds[GUILD]?.name, roster().count], ["Cave", 2]);
    },
    GUILD_DELETE({ sets, keeps }) {
      keeps({ id: GUILD, unavailable: true }, guildIds);
      sets({ id: NEW, removal: "kicked", by_sso: true }, () => removalOf(NEW), "sso");
      sets({ id: GUILD, removal: "banned" }, guildIds, Array(3).fill([OTHER_GUILD]));
      expect(removalOf(GUILD)).toBe("banned");
    },
    GUILD_ROLE_CREATE: ({ sets }) => sets({ guild_id: GUILD, role: role(NEW, "Cooks") }, roleNames, ["Crew", "Cooks", "@everyone"]),
    GUILD_ROLE_UPDATE: ({ sets }) => sets({ guild_id: GUILD, role: role(ROLE, "Cooks") }, roleNames, ["Cooks", "@everyone"]),
    GUILD_ROLE_DELETE({ sets }) {
      receive("GUILD_MEMBER_UPDATE", member(bob, { roles: [ROLE, NEW] }));
      sets({ guild_id: GUILD, role_id: ROLE }, () => [roleNames(), memberOf(GUILD, bob.id)?.roles], [["@everyone"], [NEW]]);
    },
    GUILD_MEMBER_ADD({ sets, keeps }) {
      sets(member(cat), roster, { count: 3, ids: [ann.id, bob.id, cat.id] });
      keeps(member(cat), roster);
    },
    GUILD_MEMBER_UPDATE({ sets }) {
      const read = () => [memberOf(GUILD, bob.id)?.nick, memberOf(GUILD, bob.id)?.holds];
      sets(member(bob, { nick: "Bo", pending: true, holds: 1 }), read, ["Bo", 1]);
      sets(member(bob, { pending: false }), read, [null, 0]);
    },
    GUILD_MEMBER_REMOVE: ({ sets }) => sets({ guild_id: GUILD, user: bob }, roster, { count: 1, ids: [ann.id] }),
    GUILD_MEMBERS_CHUNK: ({ sets }) => sets({ guild_id: GUILD, members: [member(cat)] }, roster, { count: 2, ids: [ann.id, bob.id, cat.id] }),
    GUILD_EMOJIS_UPDATE({ sets }) {
      for (const emojis of [[{ id: NEW }], []]) sets({ guild_id: GUILD, emojis }, () => guilds[GUILD]?.emojis, emojis);
    },
    GUILD_STICKERS_UPDATE({ sets }) {
      for (const stickers of [[{ id: NEW }], []]) sets({ guild_id: GUILD, stickers }, () => guilds[GUILD]?.stickers, stickers);
    },
    GUILD_SOUNDBOARD_SOUND_CREATE: changesSounds(sound("3", "drum"), ["horn", "bell", "drum"]),
    GUILD_SOUNDBOARD_SOUND_UPDATE: changesSounds(sound("1", "drum"), ["drum", "bell"]),
    GUILD_SOUNDBOARD_SOUND_DELETE: changesSounds({ guild_id: GUILD, sound_id: "1" }, ["bell"]),
    MESSAGE_CREATE({ sets, keeps }) {
      sets(message(M1, { author: cat, member: { nick: "Kit" } }), () => memberOf(GUILD, cat.id)?.nick, "Kit");
      keeps(message(M2, { member: { nick: "Outdated" } }), () => memberOf(GUILD, bob.id));
    },
  },
  "actions/guilds/shrinking.ts": {
    READY: endsRequests(ready()),
    GUILD_DELETE: endsRequests({ id: GUILD }),
    PRESENCES_UPDATE: endsRequests(grown),
    GUILD_MEMBER_REMOVE({ sets, keeps }) {
      const command = vi.spyOn(gateway, "command");
      keeps(member(bob), () => command.mock.calls);
      receive("PRESENCES_UPDATE", grown);
      sets(member(cat), () => command.mock.calls.map(([op]) => op), [8]);
    },
    GUILD_MEMBERS_CHUNK({ sets, keeps }) {
      const chunk = { ...shrink()()[0], members: [member(ann), member(cat)], presences: [] };
      keeps({ ...chunk, nonce: "other" }, () => hasAllMembers(GUILD));
      sets(chunk, roster, { count: 2, ids: [ann.id, cat.id] });
    },
  },
  "store/guilds/lists.ts": {
    READY({ sets }) {
      receive("GUILD_MEMBER_LIST_UPDATE", listUpdate());
      sets(ready(), listed, undefined);
    },
    GUILD_MEMBER_LIST_UPDATE({ sets }) {
      sets(listUpdate({ op: "SYNC", range: [0, 99], items: [ann, bob].map(listItem) }), listed, [ann.id, bob.id]);
      sets(listUpdate({ op: "INSERT", index: 1, item: listItem(cat) }), listed, [ann.id, cat.id, bob.id]);
      sets(listUpdate({ op: "DELETE", index: 0 }), listed, [cat.id, bob.id]);
      sets(listUpdate({ op: "UPDATE", index: 1, item: listItem(ann) }), listed, [cat.id, ann.id]);
      sets(listUpdate({ op: "INVALIDATE", range: [0, 0] }), listed, [undefined, ann.id]);
    },
  },
  "actions/messages/markup/mentionedMembers.ts": {
    READY({ sets }) {
      const command = vi.spyOn(gateway, "command");
      const requestsAfterMention = () => {
        const dispose = createRoot((stop) => (loadMentionedMember(GUILD, cat.id), stop));
        vi.runOnlyPendingTimers();
        dispose();
        return command.mock.calls.length;
      };
      connectionIs("ready");
      expect(requestsAfterMention()).toBe(1);
      sets(ready(), requestsAfterMention, 2);
    },
  },
  "store/community/planned.ts": {
    READY: changesEvents(ready({ guilds: [guildWithEvent] }), ["party"]),
    GUILD_CREATE: changesEvents(guildWithEvent, ["party", "walk"]),
    GUILD_DELETE: changesEvents({ id: GUILD }, ["walk"]),
    GUILD_SCHEDULED_EVENT_CREATE: changesEvents(event("4", "party"), ["fair", "party", "quiz", "walk"]),
    async GUILD_SCHEDULED_EVENT_UPDATE(delivery) {
      await changesEvents(event("1", "live", { status: 2 }), ["live", "quiz", "walk"])(delivery);
      await changesEvents(event("1", "over", { status: 3 }), ["quiz", "walk"])(delivery);
    },
    GUILD_SCHEDULED_EVENT_DELETE: changesEvents(event("1", "fair"), ["quiz", "walk"]),
    GUILD_SCHEDULED_EVENT_USER_ADD: reloadsAttendees,
    GUILD_SCHEDULED_EVENT_USER_REMOVE: reloadsAttendees,
    GUILD_SCHEDULED_EVENT_USER_DECLINE: reloadsAttendees,
  },
  "store/moderation/audit.ts": {
    GUILD_AUDIT_LOG_ENTRY_CREATE: ({ sets }) => sets({ id: NEW, guild_id: GUILD }, lastAudit, { id: NEW, guild_id: GUILD }),
  },
  "store/moderation/cases.ts": {
    READY: ({ invalidates }) => invalidates(ready(), () => versionOf("reports", GUILD)),
    AUTO_MODERATION_RULE_CREATE: reloadsQueue("rules"),
    AUTO_MODERATION_RULE_UPDATE: reloadsQueue("rules"),
    AUTO_MODERATION_RULE_DELETE: reloadsQueue("rules"),
    REPORTS_UPDATE: reloadsQueue("reports"),
    APPEALS_UPDATE: reloadsQueue("appeals"),
    GUILD_BAN_REMOVE: reloadsQueue("appeals"),
    CLAIM_REQUESTS_UPDATE: reloadsQueue("imported"),
    GUILD_DELETE: ({ invalidates }) => invalidates({ id: GUILD }, () => versionOf("mine")),
    USER_CASES_UPDATE: ({ invalidates }) => invalidates({}, () => versionOf("mine")),
  },
  "store/community/joinRequests.ts": {
    READY: ({ invalidates }) => invalidates(ready(), requestChanges),
    GUILD_JOIN_REQUEST_CREATE: reloadsJoinRequests,
    GUILD_JOIN_REQUEST_UPDATE: reloadsJoinRequests,
    GUILD_JOIN_REQUEST_DELETE: reloadsJoinRequests,
  },
};
