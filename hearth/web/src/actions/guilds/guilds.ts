// Actions on guilds: join them, and change their channels, invites, roles and members.
// The first page does not load this file.
import { batch, createEffect, createRoot } from "solid-js";
import { request } from "../../api/client.ts";
import { Refusal } from "../../core/api/refusal.ts";
import type { ChannelSettingsForm } from "../../core/api/settings.ts";
import { followers } from "../../core/guilds/channels/sync.ts";
import type { ThreadDefaults } from "../../core/threads/threads.ts";
import { type Channel, type Id, type Invite, type Overwrite, type Role, type User } from "../../core/api/types.ts";
import { serverNow } from "../../core/time/serverClock.ts";
import { channels } from "../../store/guilds/channels.ts";
import { guilds } from "../../store/guilds/guilds.ts";
import { apply } from "../../store/index.ts";
import { leaving, staying } from "../../store/shell/place.ts";
import { learn } from "../../store/users/users.ts";

const ARRIVAL_MS = 5000;

/** Wait until the gateway has sent a guild that was just created or joined, for at most five seconds. */
export function arrival(guildId: Id): Promise<void> {
  return new Promise((done) => {
    createRoot((dispose) => {
      const end = () => {
        clearTimeout(timer);
        dispose();
        done();
      };
      const timer = setTimeout(end, ARRIVAL_MS);
      createEffect(() => guilds[guildId] && queueMicrotask(end));
    });
  });
}

export async function changeGuild(guildId: Id, change: Record<string, unknown>): Promise<void> {
  await request("PATCH", `/guilds/${guildId}`, { body: change });
}

/** Set whether moderators need two-factor authentication. */
export async function setMfaLevel(guildId: Id, level: number): Promise<void> {
  await request("POST", `/guilds/${guildId}/mfa`, { body: { level } });
}

export async function leaveGuild(guildId: Id): Promise<void> {
  leaving(guildId);
  await request("DELETE", `/users/@me/guilds/${guildId}`);
}

export async function deleteGuild(guildId: Id, password: string): Promise<void> {
  leaving(guildId);
  try {
    await request("POST", `/guilds/${guildId}/delete`, { body: { password } });
  } catch (error) {
    staying(guildId);
    throw error;
  }
}

// Invites

export function lookUpInvite(code: string, options: { guild_scheduled_event_id?: Id; with_accepted?: boolean } = {}): Promise<Invite> {
  return request<Invite>("GET", `/invites/${encodeURIComponent(code)}`, { query: { with_counts: true, ...options } });
}

export async function acceptInvite(code: string): Promise<Invite> {
  const send = () => request<Invite & { is_member?: boolean }>("POST", `/invites/${encodeURIComponent(code)}`, { body: {} });
  // Accepting is idempotent, and only the response may have been lost.
  const joined = await send().catch((error) => (error instanceof Refusal && error.passing ? send() : Promise.reject(error)));
  if (joined.is_member === false) return { ...joined, applying: true };
  await arrival(joined.guild.id);
  return joined;
}

export function createInvite(channelId: Id, options: { max_age: number; max_uses: number; role_ids?: Id[]; temporary?: boolean; flags?: number }): Promise<Invite> {
  return request<Invite>("POST", `/channels/${channelId}/invites`, { body: options });
}

export function listChannelInvites(channelId: Id): Promise<Invite[]> {
  return request<Invite[]>("GET", `/channels/${channelId}/invites`);
}

export function listInvites(guildId: Id): Promise<Invite[]> {
  return request<Invite[]>("GET", `/guilds/${guildId}/invites`);
}

export async function revokeInvite(code: string): Promise<void> {
  await request("DELETE", `/invites/${encodeURIComponent(code)}`);
}

// Channels

export interface ChannelForm extends ChannelSettingsForm {
  name: string;
  type?: number;
  parent_id?: Id | null;
  /** The new owner of a group. */
  owner?: Id;
  /** Picture of a group, as a data URI. */
  icon?: string | null;
  permission_overwrites?: Overwrite[];
}

export async function createChannel(guildId: Id, form: ChannelForm): Promise<Channel> {
  const made = await request<Channel>("POST", `/guilds/${guildId}/channels`, { body: form });
  apply("CHANNEL_CREATE", made);
  return made;
}

/** Return the regions that a voice channel can choose. */
export function voiceRegions(guildId: Id): Promise<{ id: string; name: string }[]> {
  return request("GET", `/guilds/${guildId}/regions`);
}

export async function changeChannel(channelId: Id, change: Partial<ChannelForm> | ThreadDefaults): Promise<void> {
  apply("CHANNEL_UPDATE", await request<Channel>("PATCH", `/channels/${channelId}`, { body: change }));
}

export async function deleteChannel(channelId: Id): Promise<void> {
  leaving(channelId);
  await request("DELETE", `/channels/${channelId}`);
}

/** Changes of permissions are sent one after the other, so the last click wins. */
let rulesSent: Promise<unknown> = Promise.resolve();

/**
 * Show a channel's new rules at once, send the change, and undo it if the server refuses. Channels with the
 * rules of their category change with it, here as on the server.
 */
async function changeRules(channelId: Id, targetId: Id, rule: Overwrite | null, send: () => Promise<unknown>): Promise<void> {
  const channel = channels[channelId];
  if (!channel) return;
  const changed = [channel.id, ...followers(channel, Object.values(channels)).follow.map((one) => one.id)];
  const put = (one: Overwrite | null | undefined) => {
    for (const id of changed) {
      const others = (channels[id]?.permission_overwrites ?? []).filter((each) => each.id !== targetId);
      if (channels[id]) apply("CHANNEL_UPDATE", { ...channels[id], permission_overwrites: one ? [...others, one] : others });
    }
  };
  const before = channel.permission_overwrites?.find((one) => one.id === targetId);
  put(rule);
  const sent = rulesSent.then(send);
  rulesSent = sent.catch(() => {});
  try {
    await sent;
  } catch (error) {
    put(before && { ...before });
    throw error;
  }
}

export async function setOverwrite(channelId: Id, targetId: Id, type: 0 | 1, allow: bigint, deny: bigint): Promise<void> {
  const body = { type, allow: allow.toString(), deny: deny.toString() };
  await changeRules(channelId, targetId, { id: targetId, ...body }, () =>
    request("PUT", `/channels/${channelId}/permissions/${targetId}`, { body }),
  );
}

export async function deleteOverwrite(channelId: Id, targetId: Id): Promise<void> {
  await changeRules(channelId, targetId, null, () => request("DELETE", `/channels/${channelId}/permissions/${targetId}`));
}

// Roles

export async function createRole(guildId: Id, form: Partial<Role>): Promise<Role> {
  const role = await request<Role>("POST", `/guilds/${guildId}/roles`, { body: form });
  apply("GUILD_ROLE_CREATE", { guild_id: guildId, role });
  return role;
}

export const countRoleMembers = (guildId: Id): Promise<Record<Id, number>> => request("GET", `/guilds/${guildId}/roles/member-counts`);

export async function changeRole(guildId: Id, roleId: Id, change: Partial<Role>): Promise<void> {
  const role = await request<Role>("PATCH", `/guilds/${guildId}/roles/${roleId}`, { body: change });
  apply("GUILD_ROLE_UPDATE", { guild_id: guildId, role });
}

export async function deleteRole(guildId: Id, roleId: Id): Promise<void> {
  leaving(roleId);
  try {
    await request("DELETE", `/guilds/${guildId}/roles/${roleId}`);
  } catch (error) {
    staying(roleId);
    throw error;
  }
}

/** Move a role to the place of another. The roles between them shift by one. */
export async function moveRole(guildId: Id, roleId: Id, targetId: Id): Promise<void> {
  const roles = await request<Role[]>("POST", `/guilds/${guildId}/roles/${roleId}/move`, { body: { target_id: targetId } });
  batch(() => roles.forEach((role) => apply("GUILD_ROLE_UPDATE", { guild_id: guildId, role })));
}

export async function giveRole(guildId: Id, userId: Id, roleId: Id, on: boolean): Promise<void> {
  await request(on ? "PUT" : "DELETE", `/guilds/${guildId}/members/${userId}/roles/${roleId}`);
}

// Members

/** Lets the affected member read the reason. Only for forms that say so. */
export const SHOW_REASON = { "X-Hearth-Show-Reason": "1" };

export async function kick(guildId: Id, userId: Id, reason: string): Promise<void> {
  await request("DELETE", `/guilds/${guildId}/members/${userId}`, { reason, headers: SHOW_REASON });
}

export async function ban(guildId: Id, userId: Id, reason: string, deleteSeconds: number): Promise<void> {
  await request("PUT", `/guilds/${guildId}/bans/${userId}`, { reason, body: { delete_message_seconds: deleteSeconds } });
}

export interface Ban {
  user: User;
  reason: string | null;
}

/** Bans per request. */
const BANS = 1000;

/** Return all bans, the oldest account first. */
export async function listBans(guildId: Id): Promise<Ban[]> {
  const all: Ban[] = [];
  for (;;) {
    const page = await request<Ban[]>("GET", `/guilds/${guildId}/bans`, { query: { limit: BANS, after: all.at(-1)?.user.id } });
    for (const ban of page) learn(ban.user);
    all.push(...page);
    if (page.length < BANS) return all;
  }
}

export async function unban(guildId: Id, userId: Id): Promise<void> {
  await request("DELETE", `/guilds/${guildId}/bans/${userId}`);
}

/** Time a member out. 0 seconds end the timeout. */
export async function timeOut(guildId: Id, userId: Id, seconds: number, reason: string): Promise<void> {
  const until = seconds ? new Date(serverNow() + seconds * 1000).toISOString() : null;
  await request("PATCH", `/guilds/${guildId}/members/${userId}`, {
    reason,
    headers: SHOW_REASON,
    body: { communication_disabled_until: until },
  });
}

export async function rename(guildId: Id, userId: Id | "@me", nick: string | null): Promise<void> {
  await request("PATCH", `/guilds/${guildId}/members/${userId}`, { body: { nick } });
}

export async function setMemberFlags(guildId: Id, userId: Id, flags: number): Promise<void> {
  await request("PATCH", `/guilds/${guildId}/members/${userId}`, { body: { flags } });
}
