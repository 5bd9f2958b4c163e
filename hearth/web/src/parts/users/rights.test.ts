import { expect, test } from "vitest";
import { P } from "../../core/guilds/permissions.ts";
import { apply } from "../../store/index.ts";
import { moderationRights } from "./rights.ts";

const GUILD = "100";
const USERS = { owner: "1", admin: "2", moderator: "3", peer: "4", member: "5", unknown: "6" };
type Name = keyof typeof USERS;

const user = (name: Name) => ({ id: USERS[name], username: name, global_name: null, avatar: null });
const member = (name: Name, ...roles: string[]) => ({ user: user(name), roles });
const role = (id: string, position: number, bits: bigint) => ({ id, position, permissions: String(bits) });

function offered(viewer: Name, target: Name, large = false): string {
  const roles = [
    role(GUILD, 0, P.CHANGE_NICKNAME),
    role("101", 1, P.KICK_MEMBERS | P.BAN_MEMBERS | P.MODERATE_MEMBERS | P.MANAGE_NICKNAMES),
    role("102", 2, P.ADMINISTRATOR),
  ];
  const staff = [member("owner"), member("admin", "102"), member("moderator", "101"), member("peer", "101")];
  const members = [...staff, member("member")];
  const guild = { id: GUILD, owner_id: USERS.owner, large, roles, members, channels: [] };
  apply("READY", { user: user(viewer), guilds: [guild], private_channels: [], read_state: { entries: [] } });
  const rights = Object.entries(moderationRights(GUILD, USERS[target]));
  return rights.flatMap(([action, allowed]) => (allowed ? action : [])).join(" ");
}

test.each<[Name, Name, string]>([
  ["owner", "owner", "rename"],
  ["owner", "admin", "rename kick ban"],
  ["admin", "owner", ""],
  ["admin", "moderator", "rename timeout kick ban"],
  ["moderator", "admin", ""],
  ["moderator", "peer", ""],
  ["moderator", "moderator", "rename"],
  ["moderator", "member", "rename timeout kick ban"],
  ["moderator", "unknown", "ban"],
  ["member", "moderator", ""],
  ["member", "unknown", ""],
])("%s is offered for %s: %s", (viewer, target, expected) => {
  expect(offered(viewer, target)).toBe(expected);
});

test("nothing is offered while a member of a large guild is not loaded", () => {
  expect(offered("moderator", "unknown", true)).toBe("");
});

test("a guest can be banned while they are in the call, and not afterward", () => {
  offered("moderator", "member");
  const guest = { user: { ...user("unknown"), guest: true }, roles: [] };
  const state = { guild_id: GUILD, user_id: USERS.unknown, session_id: "s", member: guest };
  apply("VOICE_STATE_UPDATE", { ...state, channel_id: "200" });
  expect(moderationRights(GUILD, USERS.unknown).ban).toBe(true);
  apply("VOICE_STATE_UPDATE", { ...state, channel_id: null });
  expect(Object.values(moderationRights(GUILD, USERS.unknown))).not.toContain(true);
});
