// Guilds with their roles, and the members that the server has sent so far.
import { createSignal } from "solid-js";
import { createStore, produce, reconcile } from "solid-js/store";
import { GUILD_SETTINGS } from "../../core/api/schema.ts";
import { pickSettings } from "../../core/api/settings.ts";
import { compare } from "../../core/api/snowflake.ts";
import { type Emoji, type Guild, type Id, isWebhook, type Member, type Presence, type Role, type Sound, type Sticker, type User } from "../../core/api/types.ts";
import { serverNow } from "../../core/time/serverClock.ts";
import type { Reducers } from "../events.ts";
import { LARGE_GUILD_MEMBERS } from "../messages/focus.ts";
import { sharedMemo, sharedMemos } from "../shell/memos.ts";
import { nicknameOf } from "../users/relationships.ts";
import { myId } from "../users/session.ts";
import { learn, setStatus, userName, users } from "../users/users.ts";

const [guilds, setGuilds] = createStore<Record<Id, Guild>>({});
const [roles, setRoles] = createStore<Record<Id, Record<Id, Role>>>({});
const [members, setMembers] = createStore<Record<Id, Record<Id, Member>>>({});
export { guilds, members, roles };

/** Why the server took a guild away. */
export type Removal = "kicked" | "sso" | "banned" | "deleted";
const removals = new Map<Id, Removal>();

/** Return why a guild disappeared, or undefined if the person left or the reason is unknown. */
export const removalOf = (guildId: Id): Removal | undefined => removals.get(guildId);

/** Names of communities and groups that the person lost while no client was open in this browser. */
export const [hasStickerPacks, setHasStickerPacks] = createSignal<true>();
export const [lostMeanwhile, setLostMeanwhile] = createSignal<string[]>([]);

type Whole = Guild & { soundboard_sounds?: Sound[]; roles: Role[]; members?: Member[]; channels?: unknown; threads?: unknown };

function shown(d: Whole): Guild {
  return {
    ...pickSettings(GUILD_SETTINGS, d),
    id: d.id,
    name: d.name,
    icon: d.icon ?? null,
    owner_id: d.owner_id,
    description: d.description ?? null,
    system_channel_id: d.system_channel_id ?? null,
    member_count: d.member_count ?? 0,
    large: d.large ?? false,
    // A large guild arrives with only the user's own member.
    outgrown: d.members?.length === 1 && d.member_count > 1,
    joined_at: d.joined_at ?? new Date(serverNow()).toISOString(),
    emojis: d.emojis ?? [],
    stickers: d.stickers ?? [],
    sounds: d.soundboard_sounds ?? [],
    verification_level: d.verification_level ?? 0,
    mfa_level: d.mfa_level ?? 0,
    features: d.features ?? [],
    banner: d.banner,
    afk_channel_id: d.afk_channel_id,
    rules_channel_id: d.rules_channel_id,
    public_updates_channel_id: d.public_updates_channel_id,
    home_header: d.home_header,
    safety_alerts_channel_id: d.safety_alerts_channel_id,
    incidents_data: d.incidents_data,
    contact_channel_id: d.contact_channel_id,
    contact_role_id: d.contact_role_id,
    default_message_notifications: d.default_message_notifications ?? 0,
  };
}

const byId = <T extends { id: Id }>(list: T[]): Record<Id, T> => Object.fromEntries(list.map((one) => [one.id, one]));
/** Other guests aren't stored, which keeps them out of all lists, pickers and counts of members. */
const isStored = ({ user }: Pick<Member, "user">): boolean => !user.guest || user.id === myId();
const byUser = (list: Member[]): Record<Id, Member> => Object.fromEntries(list.filter(isStored).map((one) => [one.user.id, one]));

const sortedGuilds = sharedMemo(() => Object.values(guilds).sort((a, b) => a.joined_at.localeCompare(b.joined_at) || compare(a.id, b.id)));

/** Return the guilds in the order in which the person joined them. */
export function guildList(): Guild[] {
  return [...sortedGuilds()];
}

const sortedRoles = sharedMemos((guildId) =>
  Object.values(roles[guildId] ?? {}).sort(
    (a, b) =>
      Number(a.id === guildId) - Number(b.id === guildId) || b.position - a.position || compare(a.id, b.id),
  ),
);

/** Return a guild's roles, the highest first and @everyone last. */
export function rolesOf(guildId: Id): Role[] {
  return [...sortedRoles(guildId)];
}

/** Return whether a guild is small, and the page has caught up with it, so that its members and their statuses are current. */
export function hasAllMembers(guildId: Id): boolean {
  const guild = guilds[guildId];
  return !guild?.outgrown && (guild?.member_count ?? 0) <= Math.min(LARGE_GUILD_MEMBERS, Object.keys(members[guildId] ?? {}).length);
}

export function memberOf(guildId: Id | undefined, userId: Id): Member | undefined {
  return guildId ? members[guildId]?.[userId] : undefined;
}

/** Return a person's nickname in a guild, or their display name. Outside of guilds, friends have their own nicknames. */
export function nameIn(guildId: Id | undefined, userId: Id): string {
  return (guildId ? memberOf(guildId, userId)?.nick : nicknameOf(userId)) || userName(users[userId]);
}

/** Return the name of a message's author. A webhook has one ID and many names. */
export function authorName(guildId: Id | undefined, author: User): string {
  return users[author.id] && !isWebhook(author) ? nameIn(guildId, author.id) : userName(author);
}

/** Return the colour of a member's highest coloured role as CSS, or undefined. */
export function colourIn(guildId: Id | undefined, userId: Id): string | undefined {
  const member = memberOf(guildId, userId);
  if (!guildId || !member?.roles.length) return undefined;
  let best: Role | undefined;
  for (const id of member.roles) {
    const role = roles[guildId]?.[id];
    if (role?.color && (!best || (role.position - best.position || compare(best.id, role.id)) > 0)) best = role;
  }
  return best && `#${best.color.toString(16).padStart(6, "0")}`;
}

export function noteMember(guildId: Id, member: Partial<Member> & { user: Member["user"] }): void {
  learn(member.user);
  if (!isStored(member)) return;
  const was = members[guildId]?.[member.user.id];
  if (!members[guildId]) setMembers(guildId, {});
  setMembers(guildId, member.user.id, {
    nick: null,
    avatar: null,
    roles: [],
    joined_at: "",
    communication_disabled_until: null,
    ...was,
    // The server leaves this field out once nothing holds the member back.
    holds: "pending" in member ? 0 : was?.holds,
    ...member,
  } as Member);
}

/** Record that a guild is small again and has all its members, once those who have left meanwhile are removed. */
export function completeMembers(guildId: Id, departedIds: Id[]): void {
  setMembers(guildId, produce((all) => departedIds.forEach((id) => delete all[id])));
  setGuilds(guildId, { outgrown: false, member_count: Object.keys(members[guildId] ?? {}).length });
}

function changeSounds({ guild_id: id = "" }: Sound, how: (all: Sound[]) => Sound[]): void {
  if (guilds[id]) setGuilds(id, "sounds", how);
}

export const reducers: Reducers = {
  READY(d: { guilds: Whole[]; has_sticker_packs?: true }) {
    setHasStickerPacks(d.has_sticker_packs);
    const there = d.guilds.filter((guild) => !guild.unavailable);
    setGuilds(reconcile(byId(there.map(shown))));
    setRoles(reconcile(Object.fromEntries(there.map((guild) => [guild.id, byId(guild.roles)]))));
    setMembers(reconcile(Object.fromEntries(there.map((guild) => [guild.id, byUser(guild.members ?? [])]))));
  },
  GUILD_CREATE(d: Whole) {
    removals.delete(d.id);
    setGuilds(d.id, shown(d));
    setRoles(d.id, reconcile(byId(d.roles)));
    setMembers(d.id, reconcile(byUser(d.members ?? [])));
  },
  GUILD_UPDATE(d: Guild & { roles?: Role[] }) {
    const { roles: _, ...rest } = d;
    // The server omits these fields once they are turned off.
    const cleared = { contact_channel_id: undefined, contact_role_id: undefined, issue_url: undefined };
    if (guilds[d.id]) setGuilds(d.id, (was) => ({ ...was, ...cleared, ...rest, joined_at: was.joined_at, member_count: was.member_count }));
  },
  GUILD_DELETE(d: { id: Id; unavailable?: boolean; removal?: Removal; by_sso?: boolean }) {
    if (d.unavailable) return;
    if (d.removal) removals.set(d.id, d.by_sso ? "sso" : d.removal);
    setGuilds(produce((all) => void delete all[d.id]));
    setRoles(produce((all) => void delete all[d.id]));
    setMembers(produce((all) => void delete all[d.id]));
  },
  GUILD_ROLE_CREATE(d: { guild_id: Id; role: Role }) {
    if (roles[d.guild_id]) setRoles(d.guild_id, d.role.id, d.role);
  },
  GUILD_ROLE_UPDATE(d: { guild_id: Id; role: Role }) {
    if (roles[d.guild_id]) setRoles(d.guild_id, d.role.id, d.role);
  },
  GUILD_ROLE_DELETE(d: { guild_id: Id; role_id: Id }) {
    setRoles(d.guild_id, produce((all) => void delete all?.[d.role_id]));
    for (const [id, member] of Object.entries(members[d.guild_id] ?? {})) {
      if (member.roles.includes(d.role_id)) {
        setMembers(d.guild_id, id, "roles", (held) => held.filter((role) => role !== d.role_id));
      }
    }
  },
  GUILD_MEMBER_ADD(d: Member & { guild_id: Id }) {
    const { guild_id, ...member } = d;
    if (!members[guild_id]?.[d.user.id] && guilds[guild_id]) setGuilds(guild_id, "member_count", (count) => count + 1);
    noteMember(guild_id, member);
  },
  GUILD_MEMBER_UPDATE(d: Member & { guild_id: Id }) {
    const { guild_id, ...member } = d;
    noteMember(guild_id, member);
  },
  GUILD_MEMBER_REMOVE(d: { guild_id: Id; user: { id: Id } }) {
    if (guilds[d.guild_id]) setGuilds(d.guild_id, "member_count", (count) => Math.max(0, count - 1));
    setMembers(d.guild_id, produce((all) => void delete all?.[d.user.id]));
  },
  PRESENCE_UPDATE({ guild_id, user, status, activities }: Presence) {
    // A large guild sends the last status of a member who leaves the list's rows, and no later one.
    if (guild_id && (!guilds[guild_id]?.outgrown || user.id === myId())) setStatus(user.id, status, activities);
  },
  PRESENCES_UPDATE({ large_guild_id: id = "" }: { large_guild_id?: Id }) {
    if (guilds[id]) setGuilds(id, (was) => ({ large: true, outgrown: true, member_count: Math.max(was.member_count, LARGE_GUILD_MEMBERS + 1) }));
  },
  GUILD_MEMBERS_CHUNK(d: { guild_id: Id; members: Member[] }) {
    for (const member of d.members) noteMember(d.guild_id, member);
  },
  GUILD_EMOJIS_UPDATE(d: { guild_id: Id; emojis: Emoji[] }) {
    if (guilds[d.guild_id]) setGuilds(d.guild_id, "emojis", d.emojis);
  },
  GUILD_SOUNDBOARD_SOUND_CREATE: (d: Sound) => changeSounds(d, (all) => [...all, d]),
  GUILD_SOUNDBOARD_SOUND_UPDATE: (d: Sound) => changeSounds(d, (all) => all.map((one) => (one.sound_id === d.sound_id ? d : one))),
  GUILD_SOUNDBOARD_SOUND_DELETE: (d: Sound) => changeSounds(d, (all) => all.filter((one) => one.sound_id !== d.sound_id)),
  GUILD_STICKERS_UPDATE(d: { guild_id: Id; stickers: Sticker[] }) {
    if (guilds[d.guild_id]) setGuilds(d.guild_id, "stickers", d.stickers);
  },
  MESSAGE_CREATE(d: { guild_id?: Id; member?: Partial<Member>; author: Member["user"] }) {
    if (d.guild_id && d.member && !members[d.guild_id]?.[d.author.id]) {
      noteMember(d.guild_id, { ...d.member, user: d.author });
    }
  },
};
