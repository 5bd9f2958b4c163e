// Requests for the public archive. Their results arrive as events.
import { request } from "../../api/client.ts";
import type { ArchiveConsentObject, ChannelArchiveForm } from "../../core/api/schema.ts";
import type { Id } from "../../core/api/types.ts";

export { isHeldBack } from "../../api/archivePage.ts";

export const setChannelArchive = (channelId: Id, form: ChannelArchiveForm): Promise<void> =>
  request("PUT", `/channels/${channelId}/archive`, { body: form });

export const listConsents = (): Promise<ArchiveConsentObject[]> => request("GET", "/users/@me/archive-consents");

export const setConsent = (guildId: Id, choice: string): Promise<void> =>
  request("PUT", `/users/@me/archive-consents/${guildId}`, { body: { choice } });
