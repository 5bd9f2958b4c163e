// @vitest-environment happy-dom
// The pages of the community settings: who sees which section, and how tabs switch between them.
import { cleanup, fireEvent, render, screen } from "@solidjs/testing-library";
import { afterEach, beforeEach, expect, test } from "vitest";
import { P, type Permission } from "../src/core/guilds/permissions.ts";
import { guildPages, type PageLink, pageOf, settingsSections } from "../src/parts/shell/settingsPages.ts";
import { guards, navigate, path } from "../src/ui/router.ts";
import { SectionTabs } from "../src/views/settings/SectionTabs.tsx";
import { ann, GUILD, guild, logIn, receive, role } from "./support/session.ts";

beforeEach(logIn);
afterEach(cleanup);

const BASE = `/settings/guild/${GUILD}`;
const EVERYONE = "overview roles emoji stickers soundboard";
const MANAGERS = "members invites rules onboarding welcome automod raids undo automations bots discovery template widget";
const ADMINISTRATORS = `${MANAGERS} requests reports bans appeals audit webhooks retention`;

const pages = () => guildPages(GUILD).flatMap(([, list]) => list);
const paths = () => new Set(settingsSections(GUILD).map((section) => section.path));
const pathsOf = (tabs: string) => new Set(`${EVERYONE} ${tabs}`.split(" ").map((tab) => `${BASE}/${tab}`));

function grant(permission: Permission): void {
  receive("GUILD_ROLE_UPDATE", { guild_id: GUILD, role: { ...role(GUILD, "@everyone"), permissions: String(P[permission]) } });
}

test("an owner finds all 29 sections on at most 18 pages", () => {
  receive("GUILD_UPDATE", guild(GUILD, { owner_id: ann.id, features: ["IMPORTED"] }));
  expect(paths()).toEqual(pathsOf(`${ADMINISTRATORS} imported bridge export transfer`));
  expect(settingsSections(GUILD)).toHaveLength(29);
  expect(pages().length).toBeLessThanOrEqual(18);
  expect(pageOf(guildPages(GUILD), "widget")?.name).toBe("Sharing");
});

test.each<[Permission, string]>([
  ["SEND_MESSAGES", "overview"],
  ["KICK_MEMBERS", "members requests raids undo"],
  ["BAN_MEMBERS", "members bans appeals undo"],
  ["MODERATE_MEMBERS", "members reports undo"],
  ["MANAGE_MESSAGES", "members undo"],
  ["MANAGE_ROLES", "members undo"],
  ["MANAGE_CHANNELS", "undo"],
  ["MANAGE_THREADS", "undo"],
  ["VIEW_AUDIT_LOG", "undo audit"],
  ["MANAGE_WEBHOOKS", "webhooks"],
  ["MANAGE_GUILD", MANAGERS],
  ["ADMINISTRATOR", `${ADMINISTRATORS} imported bridge`],
])("%s shows only its own sections", (permission, tabs) => {
  receive("GUILD_UPDATE", guild(GUILD, { features: ["IMPORTED"] }));
  grant(permission);
  expect(paths()).toEqual(pathsOf(tabs));
});

test("a page with one permitted section has its name and no tabs", () => {
  grant("MANAGE_WEBHOOKS");
  expect(pages().at(-1)).toEqual({ tab: "webhooks", name: "Webhooks", icon: "link" });
});

test("a tab asks before it drops typed text, and adds no history entry", () => {
  grant("BAN_MEMBERS");
  navigate(`${BASE}/bans`);
  const entries = history.length;
  let discard: (() => void) | undefined;
  const guard = { hasText: () => true, ask: (proceed: () => void) => (discard = proceed) };
  guards.add(guard);
  render(() => <SectionTabs page={pageOf(guildPages(GUILD), "bans") as PageLink} base={BASE} current="bans" />);
  fireEvent.click(screen.getByRole("link", { name: "Appeals" }));
  guards.delete(guard);
  expect(path()).toBe(`${BASE}/bans`);
  discard?.();
  expect([path(), history.length]).toEqual([`${BASE}/appeals`, entries]);
});
