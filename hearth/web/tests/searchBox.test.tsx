// @vitest-environment happy-dom
// The search box finds settings and messages, with a few requests.
import { cleanup, fireEvent, render, screen } from "@solidjs/testing-library";
import type { Component } from "solid-js";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { consoleFrame } from "../src/i18n/console.ts";
import { consoleSettings } from "../src/i18n/consoleSettings.ts";
import { settings } from "../src/i18n/settings.ts";
import { EditChannel } from "../src/parts/guilds/channels/EditChannel.tsx";
import { listCommands } from "../src/parts/shell/keyboard/commands.ts";
import { rankResults } from "../src/parts/shell/keyboard/results.ts";
import { Switcher } from "../src/parts/shell/keyboard/Switcher.tsx";
import { loadSettingsIndex } from "../src/parts/shell/settingsIndex.ts";
import { setPlace } from "../src/store/shell/place.ts";
import { connectionIs } from "../src/store/users/session.ts";
import { path } from "../src/ui/router.ts";
import GuildSettings from "../src/views/guilds/GuildSettings.tsx";
import { USER_VIEWS } from "../src/views/settings/userPages.ts";
import {
  ann,
  GUILD,
  guild,
  logIn,
  M1,
  member,
  message,
  OTHER_GUILD,
  OTHER_TEXT,
  receive,
  TEXT,
  VOICE,
} from "./support/session.ts";

const index = await loadSettingsIndex();
const ids = (query: string) => rankResults([], listCommands(), query, undefined, { index }).map(({ id }) => id);
const own = (id: string) => receive("GUILD_UPDATE", guild(id, { owner_id: ann.id, name: `Club ${id}` }));

beforeEach(() => {
  logIn();
  setPlace({ guild: GUILD, channel: TEXT, message: null });
});

afterEach(() => {
  vi.useRealTimers();
  cleanup();
});

test.each([
  ["password", "/settings/security#Password"],
  ["change my language", "/settings/appearance#Language"],
  ["dark", "/settings/appearance#Dark"],
  ["dark theme", "/settings/appearance#Dark"],
  ["night mode", "/settings/appearance"],
  ["microphone", "/settings/voice#Test microphone"],
  ["2fa", "/settings/security"],
  ["eara", "/settings/appearance"],
  ["verification level", `/settings/guild/${GUILD}/overview#Verification level`],
  [`verification level club ${OTHER_GUILD}`, `/settings/guild/${OTHER_GUILD}/overview#Verification level`],
  ["age-restricted", `channel ${TEXT} overview#Age-restricted channel`],
  ["slow mode", `channel ${TEXT} overview#Slowmode`],
  ["bitrate", `channel ${VOICE} overview#Bitrate`],
  ["suppress everyone", `notify ${GUILD}#Suppress @everyone and @here`],
])("%s finds a setting", (query, id) => {
  own(GUILD);
  own(OTHER_GUILD);
  expect(ids(query)[0]).toBe(id);
});

test("the inbox's main action is a command", () => {
  expect(ids("mark all")).toContain("menu Mark all as read ");
});

test.each(["bitrate", "raid threshold", "mail server"])("a member isn't offered %s", (query) => {
  expect(ids(query)).toEqual(["messages"]);
});

test("the index has every page, and every setting of the server", () => {
  const areas = { user: settings.tabs, guild: settings.communityTabs, console: consoleFrame.names };
  const pages = Object.entries(areas).flatMap(([area, tabs]) => Object.keys(tabs).map((tab) => `${area}/${tab}`));
  expect(pages.filter((page) => !index[page])).toEqual([]);
  const labels = pages.flatMap((page) => (page.startsWith("console/") ? (index[page] ?? []) : [])).map(({ text }) => text);
  expect(Object.values(consoleSettings.fields).filter(({ label }) => !labels.includes(label))).toEqual([]);
});

test("each label that a page lists has a text", async () => {
  expect((await import("virtual:settings")).unknown).toEqual([]);
});

const PAGES: [string[], Component][] = [
  ...[...USER_VIEWS].map(([tab, Page]): [string[], Component] => [[`user/${tab}`], Page]),
  ...Object.keys(settings.communityTabs).map((tab): [string[], Component] => [
    [`guild/${tab}`],
    () => <GuildSettings guildId={GUILD} tab={tab} />,
  ]),
  [["channel/overview", "channel/voice"], () => <EditChannel channelId={VOICE} onClose={cleanup} />],
  [["channel/threads", "channel/overview"], () => <EditChannel channelId={TEXT} tab="threads" onClose={cleanup} />],
];

/** The names of communities, the filter of a list, and the proof that some forms ask for. */
const NOT_SETTINGS = /^(Club \d+|Den|Show|Current password)$/;

// If this fails, add the label to the page's list in labels.ts, and run `make tables`.
test("the index has the label of each control that the pages show", () => {
  vi.stubGlobal("fetch", () => new Promise(() => undefined));
  vi.stubGlobal("isSecureContext", false);
  own(GUILD);
  const missing = PAGES.flatMap(([pages, Page]) => {
    const known = new Set(pages.flatMap((page) => index[page] ?? []).map(({ text }) => text));
    render(() => <Page />);
    const labels = [...document.querySelectorAll("label[for], legend, label:has([role=switch]) span[id]:first-child")];
    const texts = labels.map((label) => label.textContent.trim());
    cleanup();
    return texts.filter((text) => !known.has(text) && !NOT_SETTINGS.test(text)).map((text) => `${pages[0]}: ${text}`);
  });
  expect(missing).toEqual([]);
});

/** `members` is the number of matches. With 25, a longer text may find others. */
function openBox(members = 0): { requests: string[]; type: (text: string) => void } {
  const requests: string[] = [];
  const found = message(M1, { channel_id: OTHER_TEXT, content: `${"A long story. ".repeat(9)}The code is ||1234|| zebra` });
  const matches = Array.from({ length: members }, () => ({ guild_id: GUILD, member: member(ann) }));
  vi.stubGlobal("fetch", (url: string) => {
    requests.push(url);
    return Promise.resolve(Response.json({ members: matches, unavailable_ids: [], messages: [[found]], total_results: 1 }));
  });
  HTMLElement.prototype.showPopover = () => undefined;
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  render(() => <Switcher onClose={() => undefined} />);
  return { requests, type: (value) => void fireEvent.input(screen.getByRole("combobox"), { target: { value } }) };
}

test.each([
  [100, 25],
  [400, 25],
  [400, 1],
  [1200, 25],
])("a word that is typed with pauses of %i ms and finds %i members makes at most five requests", async (pauseMs, members) => {
  for (let id = 100; id < 199; id++) receive("GUILD_CREATE", guild(String(id), { large: true, channels: [], threads: [] }));
  const { requests, type } = openBox(members);
  for (let length = 1; length <= "kowalski".length; length++) {
    type("kowalski".slice(0, length));
    await vi.advanceTimersByTimeAsync(pauseMs);
  }
  await vi.advanceTimersByTimeAsync(5000);
  expect(requests.length).toBeLessThanOrEqual(5);
  expect(requests.filter((url) => url.includes("=kowalski"))).toHaveLength(members === 25 ? 2 : 1);
});

test("offline, the box says what is missing, and loads it after a reconnect", async () => {
  connectionIs("waiting");
  const { type } = openBox();
  const online = fetch;
  vi.stubGlobal("fetch", () => Promise.reject(new TypeError("Failed to fetch")));
  type("zebra");
  await vi.advanceTimersByTimeAsync(60_000);
  expect(screen.getByRole("status").textContent).toBe("More people and messages will load when you reconnect.");
  vi.stubGlobal("fetch", online);
  connectionIs("ready");
  await vi.advanceTimersByTimeAsync(2000);
  vi.useRealTimers();
  await screen.findByRole("option", { name: /….*zebra/ });
  expect(screen.getByRole("status").textContent).toBe("");
});

test("a message from another community shows its match without spoilers, opens, and goes when it's deleted", async () => {
  openBox().type("zebra");
  await vi.advanceTimersByTimeAsync(300);
  vi.useRealTimers();
  const row = await screen.findByRole("option", { name: /….*zebra/ });
  expect(row.textContent).not.toMatch(/1234|long story/);
  expect(row.getAttribute("aria-selected")).toBe("false");
  fireEvent.click(row);
  expect(path()).toBe(`/channels/${OTHER_GUILD}/${OTHER_TEXT}/${M1}`);
  receive("MESSAGE_DELETE", { id: M1, channel_id: OTHER_TEXT });
  expect(screen.queryByRole("option", { name: /….*zebra/ })).toBeNull();
});
