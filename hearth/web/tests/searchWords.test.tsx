// @vitest-environment happy-dom
// The searches of the settings and of the console know everyday words, and the search box reaches every list.
import { cleanup, render, screen } from "@solidjs/testing-library";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { consoleFrame } from "../src/i18n/console.ts";
import { keywords } from "../src/i18n/keywords.ts";
import { settings } from "../src/i18n/settings.ts";
import Inbox from "../src/parts/notifications/inbox/Inbox.tsx";
import { listCommands } from "../src/parts/shell/keyboard/commands.ts";
import { defaultResult, isCommand, rankResults } from "../src/parts/shell/keyboard/results.ts";
import { loadSettingsIndex } from "../src/parts/shell/settingsIndex.ts";
import type { PageLink } from "../src/parts/shell/settingsPages.ts";
import { searchPages } from "../src/views/settings/searchPages.ts";
import Friends from "../src/views/users/Friends.tsx";
import { logIn } from "./support/session.ts";

const index = await loadSettingsIndex();
const NAMES = { user: settings.tabs, guild: settings.communityTabs, console: consoleFrame.names };
type Area = keyof typeof NAMES;

function search(area: Area, query: string): string[] {
  const pages = Object.entries(NAMES[area]).map(([tab, name]): PageLink => ({ tab, name, icon: "gear" }));
  return searchPages(pages, query, area, index).map(({ tab }) => tab);
}

const firstRow = (query: string) => rankResults([], listCommands(), query, undefined, { index }).find(isCommand);

beforeEach(logIn);
afterEach(cleanup);

test.each<[Area, string, string]>([
  ["user", "timezone", "notifications"],
  ["user", "time zone", "notifications"],
  ["user", "logout", "sessions"],
  ["user", "log out", "sessions"],
  ["user", "signout", "sessions"],
  ["user", "login history", "sessions"],
  ["user", "hacked", "security"],
  ["user", "block", "privacy"],
  ["user", "mute", "notifications"],
  ["user", "status", "profile"],
  ["user", "user name", "account"],
  ["user", "how to change my avatar", "profile"],
  ["guild", "kick user", "members"],
  ["guild", "bad words", "automod"],
  ["guild", "emojis", "emoji"],
  ["console", "register", "settings"],
  ["console", "signup", "settings"],
  ["console", "invite only", "settings"],
  ["console", "reset password", "people"],
  ["console", "disable", "people"],
  ["console", "delete a user", "people"],
  ["console", "secure", "people"],
  ["console", "users", "people"],
  ["console", "2fa", "people"],
  ["console", "logs", "log"],
  ["console", "delete old messages", "retention"],
  ["console", "disk full", "storage"],
])("in the %s settings, %s leads to %s", (area, query, tab) => {
  expect(search(area, query)[0]).toBe(tab);
});

test("each everyday word finds its page, and each page has some", () => {
  for (const area of ["user", "guild", "console"] as const) {
    expect(Object.keys(keywords[area]).toSorted()).toEqual(Object.keys(NAMES[area]).toSorted());
    for (const [tab, list] of Object.entries(keywords[area])) {
      expect(list.split(", ").filter((word) => !search(area, word).includes(tab))).toEqual([]);
    }
  }
});

test.each([
  ["Exempt from the community rule", ["channel/retention"]],
  ["Include direct messages", ["console/retention"]],
  ["Keep audit log entries (days)", ["guild/retention", "console/retention"]],
])("only the pages that have %s offer it", (label, pages) => {
  expect(Object.keys(index).filter((page) => index[page]?.some(({ text }) => text === label))).toEqual(pages);
});

test.each([
  ["saved messages", "Saved"],
  ["bookmarks", "Saved"],
  ["mentions", "Mentions"],
  ["scheduled", "Scheduled messages"],
  ["friend requests", "Pending"],
  ["unblock", "Blocked"],
])("the search box answers %s with %s", (query, name) => {
  expect(firstRow(query)?.name).toBe(name);
});

test.each(["log", "logout"])("%s offers Log out, but Enter doesn't take it", (query) => {
  const rows = rankResults([], listCommands(), query, undefined, { index });
  expect(rows.map(({ id }) => id)).toContain("menu Log out ");
  expect(defaultResult(rows, query)?.id).not.toBe("menu Log out ");
});

test("a row opens its tab, whether the page loads later or is open already", () => {
  vi.stubGlobal("fetch", () => new Promise(() => undefined));
  firstRow("saved")?.run();
  render(() => [<Inbox />, <Friends />]);
  expect(screen.getByRole("radio", { name: "Saved" })).toHaveProperty("checked", true);
  firstRow("unblock")?.run();
  expect(screen.getByRole("radio", { name: "Blocked" })).toHaveProperty("checked", true);
});
