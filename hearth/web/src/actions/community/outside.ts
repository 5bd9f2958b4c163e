// Actions that show a guild to people outside of it: discovery, its template and its widget.
import { request } from "../../api/client.ts";
import type { Channel, Guild, Id, Stage, User } from "../../core/api/types.ts";
import { arrival, changeGuild } from "../guilds/guilds.ts";

const LISTED = "DISCOVERABLE";

export interface Listed extends Pick<Guild, "id" | "name" | "icon" | "description"> {
  banner: string | null;
  approximate_member_count: number;
  approximate_presence_count: number;
}

export interface LiveStage {
  instance: Stage;
  guild: Listed;
  channel: { id: Id; name: string };
  participant_count: number;
}

export interface Template {
  code: string;
  name: string;
  description: string | null;
  usage_count: number;
  creator: User;
  updated_at: string;
  is_dirty: boolean | null;
  serialized_source_guild: {
    roles: { id: number; name: string; color: number }[];
    channels: (Pick<Channel, "type" | "name"> & { id: number; exact_type?: number; parent_id: string | null })[];
  };
}

export interface WidgetSettings {
  enabled: boolean;
  channel_id: Id | null;
}

export function findGuilds(query: string, offset: number): Promise<{ guilds: Listed[]; total: number }> {
  return request("GET", "/discoverable-guilds", { query: { query, offset } });
}

export const listLiveStages = (): Promise<LiveStage[]> => request("GET", "/stage-instances");

/** Join a listed guild. Return false if it wants a join request first. */
export async function joinListed(guildId: Id): Promise<boolean> {
  const { is_member } = await request<{ is_member: boolean }>("PUT", `/guilds/${guildId}/members/@me`);
  if (is_member) await arrival(guildId);
  return is_member;
}

const featuresOf = async (guildId: Id) => (await request<{ features: string[] }>("GET", `/guilds/${guildId}/preview`)).features;

export const isListed = async (guildId: Id): Promise<boolean> => (await featuresOf(guildId)).includes(LISTED);

export async function setListed(guildId: Id, on: boolean): Promise<void> {
  const others = (await featuresOf(guildId)).filter((one) => one !== LISTED);
  await changeGuild(guildId, { features: on ? [...others, LISTED] : others });
}

export const lookUpTemplate = (code: string): Promise<Template> => request("GET", `/guilds/templates/${encodeURIComponent(code)}`);

export async function createFromTemplate(code: string, name: string): Promise<{ id: Id }> {
  const made = await request<{ id: Id }>("POST", `/guilds/templates/${encodeURIComponent(code)}`, { body: { name } });
  await arrival(made.id);
  return made;
}

export async function templateOf(guildId: Id): Promise<Template | null> {
  return (await request<Template[]>("GET", `/guilds/${guildId}/templates`))[0] ?? null;
}

/** Create the template of a guild, or change the one with this code. */
export function saveTemplate(guildId: Id, code: string | undefined, body: Partial<Pick<Template, "name" | "description">>): Promise<Template> {
  return request(code ? "PATCH" : "POST", `/guilds/${guildId}/templates${code ? `/${code}` : ""}`, { body });
}

export const syncTemplate = (guildId: Id, code: string): Promise<Template> => request("PUT", `/guilds/${guildId}/templates/${code}`);

export const deleteTemplate = (guildId: Id, code: string): Promise<Template> => request("DELETE", `/guilds/${guildId}/templates/${code}`);

export const widgetOf = (guildId: Id): Promise<WidgetSettings> => request("GET", `/guilds/${guildId}/widget`);

export const changeWidget = (guildId: Id, body: Partial<WidgetSettings>): Promise<WidgetSettings> => request("PATCH", `/guilds/${guildId}/widget`, { body });

/** Return the invite link that a widget shows, if it has one. */
export async function widgetInvite(guildId: Id): Promise<string | null> {
  return (await request<{ instant_invite: string | null }>("GET", `/guilds/${guildId}/widget.json`)).instant_invite;
}
