// Shares messages as pages, lists pages, and reads and deletes their versions.
import { request } from "../../api/client.ts";
import type { PageSummaryObject, PageVersionObject } from "../../core/api/schema.ts";
import type { Id, Message } from "../../core/api/types.ts";
import { apply } from "../../store/index.ts";

const path = (message: Message) => `/channels/${message.channel_id}/messages/${message.id}/page`;

export async function sharePage(message: Message, roleIds: Id[]): Promise<void> {
  apply("MESSAGE_UPDATE", await request<Message>("PUT", path(message), { body: { role_ids: roleIds } }));
}

export async function unsharePage(message: Message): Promise<void> {
  apply("MESSAGE_UPDATE", await request<Message>("DELETE", path(message)));
}

export const listVersions = (message: Message) => request<PageVersionObject[]>("GET", `${path(message)}/versions`);

export const deleteVersion = (message: Message, versionId: Id) => request("DELETE", `${path(message)}/versions/${versionId}`);

export const listPages = (guildId: Id) => request<PageSummaryObject[]>("GET", `/guilds/${guildId}/pages`);
