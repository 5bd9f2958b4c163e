// Authorizing applications, and the bots of a community.
import { request } from "../../api/client.ts";
import type { Answer, Asked, Authorization, GuildBot } from "../../core/oauth/oauth.ts";
import type { Id } from "../../core/api/types.ts";

/** `search` is the query of the link, with its "?". */
export const lookUpRequest = (search: string) => request<Asked>("GET", `/oauth2/authorize${search}`);

/** Grant or deny a request. Return the address to open next. */
export async function answerRequest(search: string, body: Answer): Promise<string> {
  return (await request<{ location: string }>("POST", `/oauth2/authorize${search}`, { body })).location;
}

export const listAuthorizations = () => request<Authorization[]>("GET", "/oauth2/tokens");
export const revokeAuthorization = (id: Id) => request("DELETE", `/oauth2/tokens/${id}`);

export const listBots = (guildId: Id) => request<{ bots: GuildBot[] }>("GET", `/guilds/${guildId}/bots`);
export const botIn = (guildId: Id, botId: Id) => request<GuildBot>("GET", `/guilds/${guildId}/bots/${botId}`);
export const takeOverBot = (guildId: Id, botId: Id) => request("PUT", `/guilds/${guildId}/bots/${botId}/sponsor`);
export const removeBot = (guildId: Id, id: Id) => request("DELETE", `/guilds/${guildId}/integrations/${id}`);
