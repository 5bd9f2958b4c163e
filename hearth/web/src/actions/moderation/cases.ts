// Makes, lists and decides reports and appeals.
import { request } from "../../api/client.ts";
import type { Appeal, Case, Category, MyCases, Report } from "../../core/moderation/cases.ts";
import type { Id, Message, User } from "../../core/api/types.ts";
import { noteChange } from "../../store/moderation/cases.ts";
import { learn } from "../../store/users/users.ts";

export interface Queues {
  reports: Report;
  appeals: Appeal;
}

/** Number of cases in a page of a queue. */
export const PAGE = 50;

/** Report a message, or without one the person. Return whether any moderator can read the report. */
export async function report(guildId: Id | undefined, userId: Id, message: Message | undefined, body: { category: Category; comment: string }): Promise<boolean> {
  const path = message ? `/channels/${message.channel_id}/messages/${message.id}/reports` : `/guilds/${guildId}/members/${userId}/reports`;
  const signed = message?.sealed?.status === "open" ? message.sealed.signed : undefined;
  return (await request<{ has_reader: boolean }>("POST", path, { body: { ...body, signed } })).has_reader;
}

export async function appeal(guildId: Id, text: string): Promise<void> {
  await request("POST", `/guilds/${guildId}/appeals`, { body: { text } });
  noteChange("mine");
}

export const myCases = (): Promise<MyCases> => request("GET", "/users/@me/cases");

export const readOutcomes = (): Promise<void> => request("POST", "/users/@me/cases/ack");

/** Mark the notices about moderators' actions as read, up to the newest one that was shown. */
export async function readNotices(lastId: Id): Promise<void> {
  await request("POST", "/users/@me/cases/notices/ack", { body: { last_id: lastId } });
}

/** Return the first pages of a queue, the newest first. */
export async function listQueue<Kind extends keyof Queues>(guildId: Id, kind: Kind, decided = false, pages = 1): Promise<Queues[Kind][]> {
  const found: Queues[Kind][] = [];
  for (let page = 0; page < pages && found.length === page * PAGE; page += 1) {
    found.push(...(await request<Queues[Kind][]>("GET", `/guilds/${guildId}/${kind}`, { query: { decided, limit: PAGE, before: found.at(-1)?.id } })));
  }
  for (const one of found) for (const user of [one.user, one.moderator, (one as { reporter?: User }).reporter]) learn(user);
  return found;
}

export async function decide(kind: keyof Queues, one: Case, state: Case["state"], answer: string): Promise<void> {
  await request("PATCH", `/guilds/${one.guild_id}/${kind}/${one.id}`, { body: { state, answer } });
  noteChange(kind, one.guild_id);
}
