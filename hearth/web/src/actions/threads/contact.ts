// Requests to the moderators, and the settings for them.
import { request } from "../../api/client.ts";
import type { ContactRequest, ContactSettingsObject, ContactSettingsPut } from "../../core/api/schema.ts";
import type { Channel, Id } from "../../core/api/types.ts";
import { duration } from "../../core/time/duration.ts";
import { contact } from "../../i18n/contact.ts";
import { noteThreads } from "../../store/guilds/channels.ts";

export const getContactSettings = (guildId: Id): Promise<ContactSettingsObject | undefined> =>
  request("GET", `/guilds/${guildId}/contact`);

export const saveContactSettings = (guildId: Id, body: ContactSettingsPut): Promise<ContactSettingsObject> =>
  request("PUT", `/guilds/${guildId}/contact`, { body });

export const deleteContactSettings = (guildId: Id): Promise<void> => request("DELETE", `/guilds/${guildId}/contact`);

/** The wait can last an hour, which is too long for a busy button. */
function limited(seconds: number): never {
  throw new Error(contact.tooSoon({ time: duration(Math.ceil(seconds)) }));
}

export async function contactModerators(channelId: Id, body: ContactRequest): Promise<Channel> {
  const thread = await request<Channel>("POST", `/channels/${channelId}/contact`, { body, limited });
  noteThreads([thread]);
  return thread;
}
