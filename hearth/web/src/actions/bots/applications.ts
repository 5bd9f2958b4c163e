// Creates, changes and deletes the person's applications, and reads their commands, emoji and request logs.
import { request } from "../../api/client.ts";
import type { Application, ListedCommand, LogEntry } from "../../core/bots/applications.ts";
import type { BotStatusObject } from "../../core/api/schema.ts";
import type { Emoji, Id, User } from "../../core/api/types.ts";
import { applicationOf, applications, patchApplication, setApplications } from "../../store/bots/applications.ts";
import { inTurn } from "../shell/inTurn.ts";

export async function loadApplications(): Promise<void> {
  setApplications(await request<Application[]>("GET", "/applications"));
}

/** Return whether the person may create applications, and how many. */
export function loadAllowance(): Promise<{ allowed: boolean; most: number }> {
  return request("GET", "/users/@me/application-allowance");
}

/** Create an application with its bot, and return its ID. */
export async function createApplication(name: string): Promise<Id> {
  const made = await request<Application>("POST", "/applications", { body: { name } });
  setApplications([...(applications() ?? []), { ...made, has_token: false, has_secret: false }]);
  return made.id;
}

export async function deleteApplication(id: Id, password: string): Promise<void> {
  await request("POST", `/applications/${id}/delete`, { body: { password } });
  setApplications((applications() ?? []).filter((one) => one.id !== id));
}

const turn = inTurn();

const send = (id: Id, body: Partial<Application>) => request<Application>("PATCH", `/applications/${id}`, { body });

export async function changeApplication(id: Id, change: Partial<Application>): Promise<void> {
  await turn(async () => patchApplication(id, await send(id, change)));
}

/** Show a change at once, as a switch needs it, and take it back if the server refuses it. */
export async function switchApplication(id: Id, change: Partial<Application>): Promise<void> {
  const before = { ...applicationOf(id) };
  patchApplication(id, change);
  try {
    await turn(() => send(id, change));
  } catch (error) {
    patchApplication(id, before);
    throw error;
  }
}

/** Set the picture from a data URI, or remove it. The bot follows unless it has a picture of its own. */
export async function changeIcon(application: Application, icon: string | null): Promise<void> {
  const follows = !application.bot.avatar || application.bot.avatar === application.icon;
  await changeApplication(application.id, { icon });
  if (follows) await changeBot(application.id, { avatar: icon });
}

export async function changeBot(id: Id, body: { username?: string; avatar?: string | null }): Promise<void> {
  patchApplication(id, { bot: await request<User>("PATCH", `/applications/${id}/bot`, { body }) });
}

/** Return a new token of the bot. Older ones stop working. */
export async function resetToken(id: Id, password: string): Promise<string> {
  const { token } = await request<{ token: string }>("POST", `/applications/${id}/bot/reset`, { body: { password } });
  patchApplication(id, { has_token: true });
  return token;
}

/** Return a new client secret. The older one stops working. */
export async function resetSecret(id: Id, password: string): Promise<string> {
  const { secret } = await request<{ secret: string }>("POST", `/applications/${id}/reset`, { body: { password } });
  patchApplication(id, { has_secret: true });
  return secret;
}

/** Return the commands for one community, or the global ones for "". */
export function listCommands(id: Id, guildId: Id): Promise<ListedCommand[]> {
  return request("GET", `/applications/${id}${guildId && `/guilds/${guildId}`}/commands`);
}

export function readLog(id: Id): Promise<LogEntry[]> {
  return request("GET", `/applications/${id}/request-log`);
}

export async function clearLog(id: Id): Promise<void> {
  await request("DELETE", `/applications/${id}/request-log`);
}

export async function listApplicationEmojis(id: Id): Promise<Emoji[]> {
  return (await request<{ items: Emoji[] }>("GET", `/applications/${id}/emojis`)).items;
}

export async function createApplicationEmoji(id: Id, name: string, image: string): Promise<void> {
  await request("POST", `/applications/${id}/emojis`, { body: { name, image } });
}

export async function renameApplicationEmoji(id: Id, emojiId: Id, name: string): Promise<void> {
  await request("PATCH", `/applications/${id}/emojis/${emojiId}`, { body: { name } });
}

export async function deleteApplicationEmoji(id: Id, emojiId: Id): Promise<void> {
  await request("DELETE", `/applications/${id}/emojis/${emojiId}`);
}

export function fetchBotStatus(id: Id): Promise<BotStatusObject> {
  return request("GET", `/applications/${id}/bot/status`);
}
