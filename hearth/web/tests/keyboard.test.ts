// @vitest-environment happy-dom
// Where the quick switcher and the navigation shortcuts lead, and what the suggestion lists offer.
import { beforeEach, expect, test, vi } from "vitest";
import { loadMembersNamed } from "../src/actions/shell/switcher.ts";
import { findCandidates } from "../src/parts/messages/editor/candidates.ts";
import { choicesFor } from "../src/parts/messages/search/choices.ts";
import { listCommands } from "../src/parts/shell/keyboard/commands.ts";
import { listPeople, listPlaces, rankDestinations } from "../src/parts/shell/keyboard/destinations.ts";
import { adjacentChannel } from "../src/parts/shell/keyboard/navigation.ts";
import { defaultResult, rankResults } from "../src/parts/shell/keyboard/results.ts";
import { forget } from "../src/store/shell/kept.ts";
import { setPlace } from "../src/store/shell/place.ts";
import { noteVisit, setFolded } from "../src/store/shell/prefs.ts";
import { navigate } from "../src/ui/router.ts";
import {
  ann,
  bob,
  cat,
  channel,
  FORUM,
  GROUP,
  GUILD,
  guild,
  logIn,
  M1,
  member,
  message,
  NEW,
  OTHER_GUILD,
  OTHER_TEXT,
  receive,
  storedChannel,
  TEXT,
  THREAD,
  thread,
  user,
  VOICE,
} from "./support/session.ts";

const find = (query: string) => rankDestinations([...listPlaces(), ...listPeople()], query, storedChannel(TEXT));
const ids = (query: string) => find(query).map(({ id }) => id);
const suggest = (sigil: string, channelId: string) =>
  findCandidates({ sigil, query: "", from: 0, to: 1 }, { guildId: GUILD, channel: storedChannel(channelId) }, false).map(
    ({ wire }) => wire,
  );
const at = (channelId: string) => ({ guild: GUILD, channel: channelId, message: null });

beforeEach(() => {
  forget();
  logIn();
  receive("CHANNEL_CREATE", channel("31", { type: 4, name: "Hobbies" }));
  receive("CHANNEL_CREATE", channel(NEW, { name: "🎲┃game-night", parent_id: "31" }));
  receive("GUILD_MEMBER_ADD", member({ ...cat, global_name: "Hérisson" }, { nick: "#1 Лиса" }));
});

test.each([
  ["Game Night", [NEW]],
  ["＃game", [NEW]],
  ["🎲", [NEW]],
  ["night hobbies", [NEW]],
  ["@game", []],
  ["!general", [VOICE]],
  ["*", [GUILD, OTHER_GUILD]],
  ["HERISSON", [cat.id]],
  ["@cat", [cat.id]],
  ["лиса", [cat.id]],
  ["#1", [cat.id]],
  ["bob", [bob.id, GROUP]],
  ["@ann", []],
])("the switcher finds %s", (query, expected) => {
  expect(ids(query)).toEqual(expected);
});

const rows = (query: string) => rankResults([...listPlaces(), ...listPeople()], listCommands(), query, storedChannel(TEXT));
const names = (query: string) => rows(query).map(({ name }) => name);

function visit(guildId: string, channelId: string): void {
  navigate(`/channels/${guildId}/${channelId}`);
  setPlace({ guild: guildId, channel: channelId, message: null });
}

test.each([
  ["game", ["🎲┃game-night", "Search messages for “game”"]],
  ["ÍNBOX", ["Toggle inbox", "Search messages for “ÍNBOX”"]],
  ["channel create", ["Create channel", "Search messages for “channel create”"]],
  ["tglnbx", ["Search messages for “tglnbx”"]],
  ["#inbox", ["Search messages for “#inbox”"]],
  ["game from:bob", ["Search messages for “game from:bob”"]],
])("the search box answers %s", (query, expected) => {
  receive("GUILD_UPDATE", guild(GUILD, { owner_id: ann.id }));
  visit(GUILD, TEXT);
  expect(names(query)).toEqual(expected);
});

test("a filter puts messages before a thread of that name", () => {
  receive("THREAD_CREATE", thread("32", { name: "from: the archive" }));
  expect(names("from:")).toEqual(["Search messages for “from:”", "from: the archive"]);
});

test("the search box finds the settings that the user may open", () => {
  const paths = (query: string) => rows(query).flatMap(({ id }) => (id.startsWith("/") ? id : []));
  visit(GUILD, TEXT);
  expect(names("settings")[0]).toBe("Open settings");
  expect(paths("appearance settings")).toEqual(["/settings/appearance"]);
  expect([...paths("bans"), ...paths("roles")]).toEqual(["/settings/cases"]);
  expect(names("console")).toHaveLength(1);
  receive("GUILD_UPDATE", guild(OTHER_GUILD, { owner_id: ann.id }));
  expect(paths("bans")[0]).toBe(`/settings/guild/${OTHER_GUILD}/bans`);
  expect(paths("bans")).toContain(`/settings/guild/${OTHER_GUILD}/appeals`);
});

test("the search box offers only what the user may do here", () => {
  const call = "Start a call in a direct message or group";
  visit(GUILD, TEXT);
  expect(names("call")).not.toContain(call);
  expect(names("create")).not.toContain("Create channel");
  visit("@me", GROUP);
  expect(names("call")).toContain(call);
  expect(defaultResult(rows("start a call"), "start a call")?.name).toBe("Search messages for “start a call”");
});

test("equal names get different notes", () => {
  expect(new Set(find("general").map(({ note }) => note)).size).toBe(5);
});

test("the previous conversation comes first", () => {
  for (const id of [GROUP, VOICE, TEXT]) noteVisit(id);
  expect(ids("").slice(0, 2)).toEqual([VOICE, GROUP]);
});

test("favorites come first in the empty box and in steps, but Enter still returns", () => {
  receive("USER_SETTINGS_UPDATE", { favorite_channels: [NEW] });
  setFolded(["31"]);
  for (const id of [GROUP, TEXT]) noteVisit(id);
  expect(ids("").slice(0, 2)).toEqual([NEW, GROUP]);
  expect(defaultResult(rows(""), "", storedChannel(TEXT))?.id).toBe(GROUP);
  expect(adjacentChannel(at(TEXT), -1, "listed")).toBe(`/channels/${GUILD}/${NEW}`);
});

test("members of large communities come from the server", async () => {
  receive("GUILD_CREATE", guild("40", { large: true }));
  vi.stubGlobal("fetch", () =>
    Promise.resolve(Response.json({ members: [{ guild_id: "40", member: member(user("4", "otter")) }], unavailable_ids: [] })),
  );
  expect(ids("otter")).toEqual([]);
  await loadMembersNamed("otter");
  expect(ids("otter")).toEqual(["4"]);
});

test.each([
  [TEXT, 1, THREAD],
  [THREAD, 1, FORUM],
  [THREAD, -1, TEXT],
  [VOICE, -1, FORUM],
  [FORUM, 1, NEW],
  [TEXT, -1, NEW],
] as const)("from %s, a step of %i leads to %s", (from, step, to) => {
  expect(adjacentChannel(at(from), step, "listed")).toBe(`/channels/${GUILD}/${to}`);
});

test("steps skip collapsed categories", () => {
  setFolded(["31"]);
  expect(adjacentChannel(at(FORUM), 1, "listed")).toBe(`/channels/${GUILD}/${TEXT}`);
});

test("the next unread channel can be in another community", () => {
  receive("MESSAGE_CREATE", message(M1, { channel_id: OTHER_TEXT, guild_id: OTHER_GUILD }));
  expect(adjacentChannel(at(TEXT), 1, "unread")).toBe(`/channels/${OTHER_GUILD}/${OTHER_TEXT}`);
  expect(adjacentChannel(at(TEXT), 1, "mentioned")).toBeUndefined();
});

test.each([TEXT, THREAD, "32"])("@ in channel %s suggests only those whom a mention reaches", (channelId) => {
  receive("THREAD_CREATE", thread("32", { type: 12 }));
  receive("CHANNEL_UPDATE", channel(TEXT, { permission_overwrites: [{ id: bob.id, type: 1, allow: "0", deny: "1024" }] }));
  expect(suggest("@", channelId).toSorted()).toEqual([`<@${ann.id}>`, `<@${cat.id}>`]);
});

test("no list offers a thread behind the age gate", () => {
  const offered = () => [
    ids("#").includes(THREAD),
    suggest("#", NEW).includes(`<#${THREAD}>`),
    choicesFor("in:", storedChannel(NEW)).some(({ filter }) => filter?.value === THREAD),
  ];
  expect(offered()).toEqual([true, true, true]);
  receive("CHANNEL_UPDATE", channel(TEXT, { nsfw: true }));
  expect(offered()).toEqual([false, false, false]);
});
