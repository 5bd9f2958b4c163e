// Sets up role menus and the role for new members, and presses a menu's buttons.
import { request } from "../../api/client.ts";
import type { AutoRoleObject, RoleMenuObject } from "../../core/api/schema.ts";
import type { Id, Message } from "../../core/api/types.ts";
import { InteractionType } from "../../core/bots/interactions.ts";
import type { MenuDraft } from "../../core/community/roleMenus.ts";
import { apply } from "../../store/index.ts";
import { postMessage } from "../messages/post.ts";

export const listRoleMenus = (guildId: Id): Promise<RoleMenuObject[]> => request("GET", `/guilds/${guildId}/role-menus`);

/** Post the message for a new menu, and return its ID. It names roles without notifying their members. */
export async function postMenuMessage(channelId: Id, content: string, consent: boolean, formId: string): Promise<Id> {
  const message = await postMessage(channelId, { content, allowed_mentions: { parse: [] }, archive_consent: consent }, formId);
  apply("MESSAGE_CREATE", message);
  return message.id;
}

export function saveRoleMenu(channelId: Id, messageId: Id, body: MenuDraft): Promise<RoleMenuObject> {
  return request("PUT", `/channels/${channelId}/messages/${messageId}/role-menu`, { body });
}

export const deleteRoleMenu = (guildId: Id, messageId: Id): Promise<void> =>
  request("DELETE", `/guilds/${guildId}/role-menus/${messageId}`);

export const getAutoRole = (guildId: Id): Promise<AutoRoleObject> => request("GET", `/guilds/${guildId}/auto-role`);

export function saveAutoRole(guildId: Id, roleId: Id | null): Promise<AutoRoleObject> {
  return request("PUT", `/guilds/${guildId}/auto-role`, { body: { role_id: roleId } });
}

/** Pick or drop a role. The request names the state that the user wants, so a retry can't undo it. */
export async function pressRoleMenuButton(message: Message, customId: string | undefined, on: boolean): Promise<void> {
  const body = {
    type: InteractionType.COMPONENT,
    application_id: message.application_id ?? message.author.id,
    channel_id: message.channel_id,
    message_id: message.id,
    data: { component_type: 2, custom_id: customId, values: [on ? "on" : "off"] },
  };
  await request("POST", "/interactions", { body });
}
