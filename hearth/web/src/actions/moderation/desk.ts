// Requests of moderators: find members, act on many, notes, prune, and permissions as others have them.
import { type Options, request } from "../../api/client.ts";
import type { Change, DryRun, MembersAction, Note, Outcome, Person, RosterPage, View, Viewer } from "../../core/moderation/desk.ts";
import type { Channel, Id, Member, Message } from "../../core/api/types.ts";
import { channels, noteChannel } from "../../store/guilds/channels.ts";
import { memberOf, noteMember } from "../../store/guilds/guilds.ts";
import { learn } from "../../store/users/users.ts";
import { SHOW_REASON } from "../guilds/guilds.ts";

export type Query = NonNullable<Options["query"]>;

/** Number of messages in the panel for a person. */
const LAST_MESSAGES = 25;
/** An alert has the caught member as its author. */
const AUTOMOD_ALERT = 24;

async function roster(guildId: Id, path: string, query: Query): Promise<RosterPage> {
  const page = await request<RosterPage>("GET", `/guilds/${guildId}/${path}`, { query });
  for (const { member } of page.members) noteMember(guildId, member);
  return page;
}

export const findGuildMembers = (guildId: Id, query: Query) => roster(guildId, "members/find", query);

/** Return the members that a prune would remove. */
export const listPrunable = (guildId: Id, query: Query) => roster(guildId, "prune/members", query);

/** Remove inactive members, and return their number. */
export async function prune(guildId: Id, days: number, roleIds: Id[], reason: string): Promise<number> {
  const body = { days, include_roles: roleIds };
  return (await request<{ pruned: number }>("POST", `/guilds/${guildId}/prune`, { body, reason, timeoutMs: 300_000 })).pruned;
}

export function actOn(guildId: Id, userIds: Id[], action: MembersAction, reason = ""): Promise<Outcome> {
  return request<Outcome>("POST", `/guilds/${guildId}/members/actions`, { reason, headers: SHOW_REASON, body: { ...action, user_ids: userIds } });
}

export async function lookUpPerson(guildId: Id, userId: Id): Promise<Person> {
  const person = await request<Person>("GET", `/guilds/${guildId}/people/${userId}`);
  for (const user of [person.user, ...person.users]) learn(user);
  if (person.member) noteMember(guildId, person.member);
  return person;
}

/** Return a person's latest messages in the channels that the caller may read, or null while the search is not ready. */
export async function lastMessages(guildId: Id, userId: Id): Promise<Message[] | null> {
  const query = { author_id: userId, include_nsfw: true, limit: LAST_MESSAGES };
  const found = await request<{ messages?: Message[][]; threads?: Channel[] }>("GET", `/guilds/${guildId}/messages/search`, { query });
  for (const thread of found.threads ?? []) if (!channels[thread.id]) noteChannel(thread);
  const messages = found.messages?.flat().filter((one) => one.type !== AUTOMOD_ALERT) ?? null;
  for (const message of messages ?? []) message.mentions.forEach(learn);
  return messages;
}

export function addNote(guildId: Id, userId: Id, content: string): Promise<Note> {
  return request<Note>("POST", `/guilds/${guildId}/people/${userId}/notes`, { body: { content } });
}

export async function deleteNote(guildId: Id, userId: Id, noteId: Id): Promise<void> {
  await request("DELETE", `/guilds/${guildId}/people/${userId}/notes/${noteId}`);
}

export async function viewAs(guildId: Id, viewer: Viewer): Promise<View> {
  if ("user_id" in viewer && !memberOf(guildId, viewer.user_id)) noteMember(guildId, await request<Member>("GET", `/guilds/${guildId}/members/${viewer.user_id}`));
  return request<View>("GET", `/guilds/${guildId}/permissions`, { query: viewer });
}

export async function dryRun(guildId: Id, change: Change): Promise<DryRun> {
  const found = await request<DryRun>("POST", `/guilds/${guildId}/permissions/dry-run`, { body: change });
  for (const effect of [...found.gains, ...found.losses]) for (const member of effect.members) noteMember(guildId, member);
  return found;
}

/** Give a channel the permissions of its category. */
export async function syncChannel(guildId: Id, channelId: Id): Promise<void> {
  await request("PATCH", `/guilds/${guildId}/channels`, { body: [{ id: channelId, lock_permissions: true }] });
}
