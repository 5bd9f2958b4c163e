// @vitest-environment happy-dom
// The lists that all parts share are sorted or grouped once, and are never outdated.
import { batch } from "solid-js";
import { beforeEach, expect, test, vi } from "vitest";
import { givableRoles } from "../src/parts/moderation/members/rights.ts";
import { channelsOf } from "../src/store/guilds/channels.ts";
import { guildList, rolesOf } from "../src/store/guilds/guilds.ts";
import {
  ann,
  channel,
  GROUP,
  GUILD,
  guild,
  NEW,
  OTHER_GUILD,
  OTHER_TEXT,
  ready,
  receive,
  role,
  ROLE,
} from "./support/session.ts";

const ids = (list: readonly { id: string }[]) => list.map(({ id }) => id);

beforeEach(() => receive("READY", ready()));

test("a list is current within the batch that changes it", () => {
  expect(ids(channelsOf(undefined))).toEqual([GROUP]);
  expect(ids(rolesOf(GUILD))).toEqual([ROLE, GUILD]);
  expect(ids(guildList())).toEqual([GUILD, OTHER_GUILD]);
  batch(() => {
    receive("CHANNEL_CREATE", channel(NEW, { guild_id: OTHER_GUILD }));
    expect(ids(channelsOf(OTHER_GUILD))).toEqual([OTHER_TEXT, NEW]);
    receive("GUILD_ROLE_CREATE", { guild_id: GUILD, role: { ...role(NEW, "Top"), position: 5 } });
    expect(ids(rolesOf(GUILD))).toEqual([NEW, ROLE, GUILD]);
    receive("GUILD_DELETE", { id: OTHER_GUILD });
    expect(ids(guildList())).toEqual([GUILD]);
    expect(channelsOf(OTHER_GUILD)).toEqual([]);
  });
});

test("a caller may reorder its list", () => {
  rolesOf(GUILD).reverse();
  guildList().reverse();
  expect(ids(rolesOf(GUILD))).toEqual([ROLE, GUILD]);
  expect(ids(guildList())).toEqual([GUILD, OTHER_GUILD]);
});

test("ranking each role sorts the roles at most once", () => {
  const roles = Array.from({ length: 20 }, (_, index) => role(String(100 + index), "Crew"));
  receive("READY", ready({ guilds: [guild(GUILD, { owner_id: ann.id, roles: [role(GUILD, "@everyone"), ...roles] })] }));
  const sort = vi.spyOn(Array.prototype, "sort");
  const givable = givableRoles(GUILD);
  const sorts = sort.mock.calls.length;
  sort.mockRestore();
  expect(givable).toHaveLength(20);
  expect(sorts).toBeLessThanOrEqual(1);
});
