// Requests for what newcomers meet: the form, join requests, the onboarding, the welcome and the vanity address.
import { request } from "../../api/client.ts";
import type { Id, Invite } from "../../core/api/types.ts";
import { type Answer, Feature, type Form, type JoinRequest, type Onboarding, type Signpost, type Welcome } from "../../core/community/welcome.ts";
import { guilds } from "../../store/guilds/guilds.ts";

const at = (guildId: Id, path: string) => `/guilds/${guildId}/${path}`;

export const getForm = (guildId: Id): Promise<Form> => request("GET", at(guildId, "member-verification"));

export const saveForm = (guildId: Id, body: Form): Promise<Form> => request("PATCH", at(guildId, "member-verification"), { body });

export function submitForm(guildId: Id, form: Form, answers: Answer[]): Promise<JoinRequest> {
  const form_fields = form.form_fields.map((_, index) => ({ response: answers[index] ?? null }));
  return request("PUT", at(guildId, "requests/@me"), { body: { version: form.version, form_fields } });
}

export const myRequests = (): Promise<JoinRequest[]> => request("GET", "/users/@me/join-requests");

export const withdrawRequest = (guildId: Id): Promise<unknown> => request("DELETE", at(guildId, "requests/@me"));

export function listRequests(guildId: Id, status: string, limit = 100): Promise<{ total: number; guild_join_requests: JoinRequest[] }> {
  return request("GET", at(guildId, "requests"), { query: { status, limit } });
}

export function decideRequest(one: JoinRequest, action: "APPROVED" | "REJECTED", reason = ""): Promise<unknown> {
  return request("PATCH", at(one.guild_id, `requests/${one.id}`), { body: { action, rejection_reason: reason || null } });
}

export const getOnboarding = (guildId: Id): Promise<Onboarding> => request("GET", at(guildId, "onboarding"));

export function saveOnboarding(guildId: Id, all: Onboarding): Promise<Onboarding> {
  const prompts = all.prompts.map((prompt) => ({
    ...prompt,
    options: prompt.options.map((one) => ({ ...one, emoji_id: one.emoji.id, emoji_name: one.emoji.name })),
  }));
  return request("PUT", at(guildId, "onboarding"), { body: { ...all, prompts } });
}

export async function getAnswers(guildId: Id): Promise<Id[]> {
  return (await request<{ onboarding_responses: Id[] }>("GET", at(guildId, "onboarding-responses"))).onboarding_responses;
}

export function saveAnswers(guildId: Id, ids: Id[]): Promise<unknown> {
  return request("PUT", at(guildId, "onboarding-responses"), { body: { onboarding_responses: ids } });
}

interface Screen {
  description: string | null;
  welcome_channels: { channel_id: Id; description: string; emoji_id: Id | null; emoji_name: string | null }[];
}

interface Guide {
  enabled: boolean;
  welcome_message: { message: string };
  new_member_actions: Signpost[];
  resource_channels: Signpost[];
}

function together(screen: Screen, screenOn: boolean, guide: Guide | null): Welcome {
  return {
    screenOn,
    description: screen.description ?? "",
    channels: screen.welcome_channels.map((one) => ({ channel_id: one.channel_id, title: one.description, emoji: { id: one.emoji_id, name: one.emoji_name } })),
    guideOn: guide?.enabled ?? false,
    greeting: guide?.welcome_message.message ?? "",
    steps: guide?.new_member_actions ?? [],
    resources: guide?.resource_channels ?? [],
  };
}

export async function getWelcome(guildId: Id): Promise<Welcome> {
  const [screen, guide] = await Promise.all([request<Screen>("GET", at(guildId, "welcome-screen")), request<Guide | null>("GET", at(guildId, "new-member-welcome"))]);
  return together(screen, guilds[guildId]?.features?.includes(Feature.SCREEN) ?? false, guide);
}

export async function saveWelcome(guildId: Id, all: Welcome): Promise<Welcome> {
  const welcome_channels = all.channels.map((one) => ({ channel_id: one.channel_id, description: one.title, emoji_id: one.emoji?.id, emoji_name: one.emoji?.name }));
  const screen = await request<Screen>("PATCH", at(guildId, "welcome-screen"), { body: { enabled: all.screenOn, description: all.description, welcome_channels } });
  const body = { enabled: all.guideOn, welcome_message: { message: all.greeting }, new_member_actions: all.steps, resource_channels: all.resources };
  return together(screen, all.screenOn, await request<Guide>("PUT", at(guildId, "new-member-welcome"), { body }));
}

export interface Vanity {
  code: string | null;
  uses: number;
}

export const getVanity = (guildId: Id): Promise<Vanity> => request("GET", at(guildId, "vanity-url"));

export const saveVanity = (guildId: Id, code: string | null): Promise<Vanity> => request("PATCH", at(guildId, "vanity-url"), { body: { code } });

/** Create an invite that only the people in a CSV file can accept. */
export function createTargetedInvite(channelId: Id, options: object, file: File): Promise<Invite> {
  const body = new FormData();
  body.append("payload_json", JSON.stringify(options));
  body.append("target_users_file", file);
  return request("POST", `/channels/${channelId}/invites`, { body });
}
