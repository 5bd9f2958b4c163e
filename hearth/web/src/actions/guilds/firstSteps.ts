// A new community: its creation, its first invite, and its checklist.
import { request } from "../../api/client.ts";
import { inviteLink } from "../../core/console/setup.ts";
import type { Id } from "../../core/api/types.ts";
import { commandLocale } from "../../core/bots/commands.ts";
import { locale } from "../../i18n/index.ts";
import { myId } from "../../store/users/session.ts";
import type { SharedSettings } from "../../store/users/settings.ts";
import { publicOrigin } from "../../store/shell/origins.ts";
import { arrival, createInvite } from "./guilds.ts";
import { changeSettings } from "../users/settings.ts";
import { ownAuthority } from "../console/setup.ts";

const INVITE_S = 7 * 24 * 3600;

/** Communities that the person has left stay in the list, until newer ones push them out. */
const MAX_CHECKLISTS = 100;

const otherChecklists = (old: SharedSettings, guildId: Id) => old.guild_checklists.filter((id) => id !== guildId).slice(-MAX_CHECKLISTS);

/** Create a community with its channels and roles in one request, and start its checklist. Return its ID. */
export async function createCommunity(form: { name: string; [field: string]: unknown }): Promise<Id> {
  const { id } = await request<{ id: Id }>("POST", "/guilds", { body: { preferred_locale: commandLocale([locale]), ...form } });
  // The community exists now. An error here would make the person create a second one.
  await Promise.all([arrival(id), changeSettings((old) => ({ guild_checklists: [...otherChecklists(old, id), id] })).catch(() => {})]);
  return id;
}

/** Remove the checklist of a community on all devices. */
export const endChecklist = (guildId: Id): Promise<void> => changeSettings((old) => ({ guild_checklists: otherChecklists(old, guildId) }));

/** Return an invite that is valid for a week. */
export async function firstInvite(channelId: Id): Promise<{ code: string; link: string }> {
  const [{ code }, authority] = await Promise.all([createInvite(channelId, { max_age: INVITE_S, max_uses: 0 }), ownAuthority()]);
  return { code, link: inviteLink(code, publicOrigin(), authority) };
}

/** Return whether the search finds a message of the person in a community, or undefined while it has no index. */
export async function hasWritten(guildId: Id): Promise<boolean | undefined> {
  const found = await request<{ total_results?: number; retry_after?: number }>("GET", `/guilds/${guildId}/messages/search`, { query: { author_id: myId(), limit: 1 } });
  return found.retry_after === undefined ? Boolean(found.total_results) : undefined;
}
