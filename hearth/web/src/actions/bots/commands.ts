// Loads the commands of bots, and changes their limits.
import { request } from "../../api/client.ts";
import { commandLocale, type Index, type Limit, type Limits, TargetType } from "../../core/bots/commands.ts";
import type { Id, User } from "../../core/api/types.ts";
import { chosenLanguage, locale as regional } from "../../i18n/index.ts";
import { channels } from "../../store/guilds/channels.ts";
import { changesOf, commandsOf, isCurrent, keepIndex } from "../../store/bots/commands.ts";
import { myId } from "../../store/users/session.ts";
import { learn, users } from "../../store/users/users.ts";

/** The language of commands. It can be one that the client has no texts for. */
export const locale = commandLocale([(chosenLanguage() && regional) ?? "", ...navigator.languages]);

const loading = new Map<Id, Promise<void>>();

/** Load the commands of a community or a DM, unless they are current. Throws `Refusal`. */
export function loadCommands(place: Id): Promise<void> {
  const load = async () => {
    const path = `/${channels[place] ? "channels" : "guilds"}/${place}/application-command-index`;
    for (const reader = myId(); reader === myId() && !isCurrent(place); ) {
      const at = changesOf(place);
      const held = commandsOf(place)?.index;
      const index = await request<Index>("GET", path, { query: { locale, version: held?.version }, limited: () => {} });
      if (reader === myId()) keepIndex(place, held?.version === index.version ? held : index, at);
    }
  };
  if (!loading.has(place)) loading.set(place, load().finally(() => loading.delete(place)));
  return loading.get(place) as Promise<void>;
}

const commandsPath = (guildId: Id, applicationId: Id) => `/applications/${applicationId}/guilds/${guildId}/commands`;

/** Return all limits of a bot's commands, and load the people that they name. */
export async function limitsOf(guildId: Id, applicationId: Id): Promise<Limits[]> {
  const all = await request<Limits[]>("GET", `${commandsPath(guildId, applicationId)}/permissions`);
  const unknown = all.flatMap((one) => one.permissions).filter((one) => one.type === TargetType.USER && !users[one.id]);
  for (const id of new Set(unknown.map((one) => one.id))) void request<User>("GET", `/users/${id}`).then(learn, () => {});
  return all;
}

/** Replace the limits of a command, or with the application's ID those of all its commands. */
export function setLimits(guildId: Id, applicationId: Id, id: Id, permissions: Limit[]): Promise<Limits> {
  return request("PUT", `${commandsPath(guildId, applicationId)}/${id}/permissions`, { body: { permissions } });
}
