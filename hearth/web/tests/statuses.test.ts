// @vitest-environment happy-dom
// A page that stayed open shows the statuses that a reloaded one shows, also in large guilds.
import { cleanup, render } from "@solidjs/testing-library";
import { createComponent, createRoot, createSignal } from "solid-js";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { loadStatuses, subscribe, unsubscribe } from "../src/actions/guilds/members.ts";
import "../src/actions/guilds/shrinking.ts";
import * as gateway from "../src/actions/users/session.ts";
import MemberList from "../src/parts/guilds/MemberList.tsx";
import { guilds, hasAllMembers, members } from "../src/store/guilds/guilds.ts";
import { connectionIs } from "../src/store/users/session.ts";
import { customStatusOf, statusOf } from "../src/store/users/users.ts";
import {
  ann,
  bob,
  cat,
  channel,
  GUILD,
  guild,
  logIn,
  M1,
  member,
  message,
  NEW,
  OTHER_GUILD,
  OTHER_TEXT,
  ready,
  receive,
  storedChannel,
  TEXT,
  user,
} from "./support/session.ts";

const dan = user("4", "dan");
const dm = { id: NEW, type: 1, recipients: [bob] };
const channels = [channel(TEXT), channel(OTHER_TEXT, { member_list_id: "staff" })];
const large = guild(GUILD, { member_count: 251, members: [member(ann)], channels });
const presence = (account: { id: string }, status: string) => ({
  user: { id: account.id },
  status,
  activities: [{ type: 4, state: status }],
});
const shown = (account = bob) => [statusOf(account.id), customStatusOf(account.id)?.state];
const OFFLINE = ["offline", undefined];

let requests: { nonce?: string; user_ids?: string[] }[];
let contacts: object[];

const start = (more = {}) => receive("READY", ready({ guilds: [large], private_channels: [dm], ...more }));
const settle = () => vi.advanceTimersByTimeAsync(1000);
const leave = () => receive("GUILD_MEMBER_REMOVE", { guild_id: GUILD, user: user("5", "eve") });
const updateList = (op: object) =>
  receive("GUILD_MEMBER_LIST_UPDATE", { guild_id: GUILD, id: "everyone", groups: [], ops: [op] });
const row = (account: typeof bob, status: string) => ({ member: member(account, { presence: presence(account, status) }) });
const sync = (...items: object[]) => updateList({ op: "SYNC", range: [0, 99], items });

function openList(): void {
  subscribe(GUILD, TEXT, [[0, 99]]);
  sync(row(cat, "online"), row(bob, "idle"));
}

/** Open a profile or a thread's member list. Return the function that closes it. */
async function openView(userIds: () => string[]): Promise<() => void> {
  const unmount = createRoot((dispose) => (loadStatuses(() => GUILD, userIds), dispose));
  await vi.advanceTimersByTimeAsync(0);
  return unmount;
}

function answer(accounts: object[], presences: object[], request = requests.at(-1)): void {
  receive("GUILD_MEMBERS_CHUNK", {
    guild_id: GUILD,
    nonce: request?.nonce,
    members: accounts.map((account) => member(account)),
    presences,
  });
}

beforeEach(() => {
  vi.useFakeTimers();
  requests = [];
  contacts = [];
  vi.spyOn(gateway, "command").mockImplementation((op, d) => {
    if (op === 8) requests.push(d as object);
  });
  vi.stubGlobal("fetch", () => Promise.resolve({ ok: true, status: 200, headers: new Headers(), json: () => contacts }));
  logIn();
  connectionIs("ready");
  start();
});

afterEach(async () => {
  cleanup();
  unsubscribe(GUILD);
  await settle();
  vi.restoreAllMocks();
});

test.each([
  ["the list closes", () => unsubscribe(GUILD)],
  ["an update arrives after the list has closed", () => (unsubscribe(GUILD), sync(row(bob, "dnd")))],
  ["another channel's list opens", () => subscribe(GUILD, OTHER_TEXT, [[0, 99]])],
  ["the list reopens at other rows", () => (unsubscribe(GUILD), subscribe(GUILD, TEXT, [[100, 199]]))],
  ["the row scrolls away", () => updateList({ op: "INVALIDATE", range: [0, 99] })],
  ["the list gets shorter", () => sync(row(cat, "online"))],
  [
    "the row moves away",
    () => (updateList({ op: "DELETE", index: 1 }), receive("PRESENCE_UPDATE", { ...presence(bob, "dnd"), guild_id: GUILD })),
  ],
])("a status from a member list ends when %s", async (_, change) => {
  openList();
  expect(shown()).toEqual(["idle", "idle"]);
  change();
  await settle();
  expect(shown()).toEqual(OFFLINE);
});

test("an open member list keeps its statuses through a reconnect, and follows a change of permissions", () => {
  render(() => createComponent(MemberList, { channel: storedChannel(TEXT) }));
  sync(row(bob, "idle"));
  connectionIs("waiting");
  expect(shown()).toEqual(["idle", "idle"]);
  connectionIs("ready");
  receive("CHANNEL_UPDATE", channel(TEXT, { member_list_id: "staff" }));
  const ops = [{ op: "SYNC", range: [0, 99], items: [row(bob, "dnd")] }];
  receive("GUILD_MEMBER_LIST_UPDATE", { guild_id: GUILD, id: "staff", groups: [], ops });
  expect(shown()).toEqual(["dnd", "dnd"]);
});

test.each([
  ["a DM partner", {}],
  ["a friend", { relationships: [{ id: bob.id, type: 1 }] }],
  ["a member of a small guild", { guilds: [large, guild(OTHER_GUILD)] }],
])("a closed list leaves the newest status of %s", (_, state) => {
  start({ ...state, presences: [presence(bob, "dnd")] });
  openList();
  unsubscribe(GUILD);
  expect(shown()).toEqual(["dnd", "dnd"]);
});

test("the user's own status in a large guild outlasts its list", () => {
  subscribe(GUILD, TEXT, [[0, 99]]);
  sync(row(ann, "dnd"));
  unsubscribe(GUILD);
  expect(statusOf(ann.id)).toBe("dnd");
  receive("PRESENCE_UPDATE", { ...presence(ann, "idle"), guild_id: GUILD });
  expect(statusOf(ann.id)).toBe("idle");
});

test("a large guild doesn't keep a former friend's status", async () => {
  start({ relationships: [{ id: bob.id, type: 1 }], presences: [presence(bob, "idle")] });
  receive("GUILD_MEMBER_UPDATE", member(bob));
  receive("RELATIONSHIP_REMOVE", { id: bob.id, type: 1 });
  await settle();
  expect(shown()).toEqual(OFFLINE);
});

test("a member's status returns once the first message has opened a DM on both sides", async () => {
  start({ private_channels: [] });
  openList();
  receive("CHANNEL_CREATE", dm);
  await settle();
  contacts = [presence(bob, "dnd")];
  receive("MESSAGE_CREATE", message(M1, { channel_id: dm.id, guild_id: undefined, author: ann }));
  await settle();
  unsubscribe(GUILD);
  expect(shown()).toEqual(["dnd", "dnd"]);
});

test("a profile gets its own status, which ends with it and yields to an open list", async () => {
  const unmount = await openView(() => [bob.id]);
  expect(requests).toMatchObject([{ user_ids: [bob.id], presences: true }]);
  answer([bob], [presence(bob, "dnd")]);
  expect(shown()).toEqual(["dnd", "dnd"]);
  openList();
  expect(shown()).toEqual(["idle", "idle"]);
  unsubscribe(GUILD);
  unmount();
  answer([bob], [presence(bob, "dnd")]);
  await settle();
  expect(shown()).toEqual(OFFLINE);
});

test("an open profile goes offline with its member's row", async () => {
  const unmount = await openView(() => [bob.id]);
  answer([bob], [presence(bob, "dnd")]);
  openList();
  updateList({ op: "DELETE", index: 1 });
  receive("PRESENCE_UPDATE", { user: { id: bob.id }, status: "offline", activities: [], guild_id: GUILD });
  expect(shown()).toEqual(OFFLINE);
  unmount();
});

test("a thread's statuses stay during a reconnect and a wave of joins, which makes one request", async () => {
  const [ids, setIds] = createSignal([bob.id]);
  const unmount = await openView(ids);
  answer([bob], [presence(bob, "idle")]);
  connectionIs("waiting");
  connectionIs("ready");
  for (const { id } of [cat, dan]) {
    setIds([...ids(), id]);
    await vi.advanceTimersByTimeAsync(100);
  }
  expect(shown()).toEqual(["idle", "idle"]);
  await vi.advanceTimersByTimeAsync(60_000);
  expect(requests.map((request) => request.user_ids)).toEqual([[bob.id], ids()]);
  unmount();
});

test.each([
  ["was large at the start", () => start()],
  [
    "grew meanwhile",
    () => (start({ guilds: [guild(GUILD)] }), receive("PRESENCES_UPDATE", { presences: [], large_guild_id: GUILD })),
  ],
])("a guild that %s gets its members and statuses when it shrinks", async (_, begin) => {
  begin();
  receive("GUILD_MEMBER_UPDATE", member(user("6", "gone")));
  leave();
  leave();
  // The response doesn't have the join that has overtaken it.
  receive("GUILD_MEMBER_ADD", member(dan));
  receive("PRESENCES_UPDATE", { presences: [presence(dan, "dnd")] });
  expect(requests).toHaveLength(1);
  answer([ann, bob, cat], [presence(ann, "online"), presence(bob, "idle")]);
  await vi.advanceTimersByTimeAsync(60_000);
  expect([bob, cat, dan].map(({ id }) => statusOf(id))).toEqual(["idle", "offline", "dnd"]);
  expect(Object.keys(members[GUILD] ?? {})).toEqual([ann.id, bob.id, cat.id, dan.id]);
  expect([guilds[GUILD]?.member_count, hasAllMembers(GUILD), requests.length]).toEqual([4, true, 1]);
});

test("a lost request for a guild's members is repeated", async () => {
  leave();
  await vi.advanceTimersByTimeAsync(10_000);
  expect(requests).toHaveLength(2);
  answer([ann, bob], [presence(bob, "idle")]);
  expect(shown()).toEqual(["idle", "idle"]);
});

test("a response is ignored if the guild has been large since its request", () => {
  leave();
  receive("PRESENCES_UPDATE", { presences: [], large_guild_id: GUILD });
  leave();
  answer([ann, bob], [presence(bob, "idle")], requests[0]);
  expect([shown(), hasAllMembers(GUILD)]).toEqual([OFFLINE, false]);
});
