// Requests of raid protection: its settings, the pauses and the queue.
import { request } from "../../api/client.ts";
import type { Id, Member } from "../../core/api/types.ts";
import type { RaidProtection } from "../../core/community/welcome.ts";
import { serverNow } from "../../core/time/serverClock.ts";
import { learn } from "../../store/users/users.ts";

export type Decision = "admit" | "kick" | "ban";
export type Pause = "invites_disabled_until" | "dms_disabled_until";

export const getProtection = (guildId: Id): Promise<RaidProtection> => request("GET", `/guilds/${guildId}/raid-protection`);

export function changeProtection(guildId: Id, body: { enabled?: boolean; joins_per_minute?: number | null; active?: boolean }): Promise<RaidProtection> {
  return request("PATCH", `/guilds/${guildId}/raid-protection`, { body });
}

/** Pause invites or direct messages for some hours. 0 ends the pause. */
export function pause(guildId: Id, what: Pause, hours: number): Promise<unknown> {
  const until = hours ? new Date(serverNow() + hours * 3_600_000).toISOString() : null;
  return request("PUT", `/guilds/${guildId}/incident-actions`, { body: { [what]: until } });
}

export async function listQueue(guildId: Id): Promise<Member[]> {
  const found = await request<Member[]>("GET", `/guilds/${guildId}/raid-queue`);
  for (const one of found) learn(one.user);
  return found;
}

/** Decide about some people, or about the whole queue. Return the IDs of those who were let in or removed. */
export async function decide(guildId: Id, action: Decision, userIds?: Id[]): Promise<Id[]> {
  return (await request<{ user_ids: Id[] }>("POST", `/guilds/${guildId}/raid-queue`, { body: { action, user_ids: userIds } })).user_ids;
}
