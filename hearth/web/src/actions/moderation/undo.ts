// Takes actions of moderators back, and deletes a person's recent messages.
import { request } from "../../api/client.ts";
import type { AuditEntry, Id, User } from "../../core/api/types.ts";
import { type Action, OWN_ACTIONS, type Undone } from "../../core/moderation/undo.ts";
import { learn } from "../../store/users/users.ts";
import { SHOW_REASON } from "../guilds/guilds.ts";

/** Maximum actions in one request. */
const MOST = 1000;

export interface ActionsQuery {
  user_id?: Id;
  deleted?: boolean;
  seconds?: number;
  before?: Id | null;
  limit?: number;
}

export interface ActionsPage {
  actions: Action[];
  /** Leads to the next page, if there may be one. */
  before: Id | null;
  keep_seconds: number;
  /** The changes that undo doesn't cover. */
  manual?: AuditEntry[];
}

/** Return a page of the actions that can be undone, the newest first, and store the users that they name. */
export async function listActions(guildId: Id, query: ActionsQuery): Promise<ActionsPage> {
  const page = await request<ActionsPage & { users: User[] }>("GET", `/guilds/${guildId}/actions`, { query: { limit: MOST, ...query } });
  page.users.forEach(learn);
  return page;
}

/** Return the actions of all pages. */
export async function allActions(guildId: Id, query: ActionsQuery): Promise<{ actions: Action[]; manual: AuditEntry[] }> {
  const all = { actions: [] as Action[], manual: [] as AuditEntry[] };
  let before: Id | null = null;
  do {
    const page: ActionsPage = await listActions(guildId, { ...query, before });
    all.actions.push(...page.actions);
    all.manual.push(...(page.manual ?? []));
    before = page.before;
  } while (before);
  return all;
}

/** Take actions back. `ids` has the newest first. */
export async function undoActions(guildId: Id, ids: Id[], overwrite = false): Promise<Undone> {
  const all: Undone = { undone: [], left: [] };
  for (let at = 0; at < ids.length; at += MOST) {
    const body = { action_ids: ids.slice(at, at + MOST), overwrite };
    const some = await request<Undone>("POST", `/guilds/${guildId}/actions/undo`, { body, timeoutMs: 120_000 });
    all.undone.push(...some.undone);
    all.left.push(...some.left);
  }
  return all;
}

/** Erase what an action has deleted, before its time. */
export async function eraseAction(guildId: Id, id: Id): Promise<void> {
  await request("DELETE", `/guilds/${guildId}/actions/${id}`, { mustExist: true });
}

/** Delete what a person wrote in the last hour, in all channels that the caller moderates. Return the number. */
export async function deleteLastHour(guildId: Id, userId: Id, reason: string): Promise<number> {
  const body = { user_id: userId, seconds: 3600 };
  return (await request<{ deleted: number }>("POST", `/guilds/${guildId}/messages/bulk-delete`, { reason, headers: SHOW_REASON, body })).deleted;
}

/** Take back the caller's latest action of one kind against each of these people. */
export function undoMine(guildId: Id, what: keyof typeof OWN_ACTIONS, userIds: Id[]): Promise<Undone> {
  return request<Undone>("POST", `/guilds/${guildId}/actions/@me/undo`, { body: { action_type: OWN_ACTIONS[what], user_ids: userIds } });
}
