// Imported authors: claims on them, their list for administrators, and the invitation for the old community.
import { request } from "../../api/client.ts";
import { addFieldWords } from "../../core/api/refusals.ts";
import type { Id, User } from "../../core/api/types.ts";
import { claims } from "../../i18n/claims.ts";
import { learn } from "../../store/users/users.ts";

addFieldWords(claims.refusals);

export interface MyClaims {
  service: string;
  bot: boolean;
  login: boolean;
  authors: { author: User; claimed: boolean; moving: boolean }[];
}

export interface ClaimStep {
  step: "send_code" | "code" | "link" | "start_login" | "login" | "request";
  author_id?: Id;
  username?: string;
  secret?: string;
  state?: string;
  note?: string;
}

export interface Outcome {
  result: "sent" | "started" | "requested" | "claimed";
  author: User | null;
  url: string | null;
}

export interface Greeting {
  service: string;
  bot: boolean;
  author: User | null;
}

export type Proof = "code" | "link" | "login" | "administrator";

export interface Author {
  id: Id;
  user: User;
  roles: Id[];
  banned: boolean;
  claimed_by: User | null;
  proof: Proof | null;
  restored: boolean;
  moving: boolean;
  /** Only unclaimed authors have it, and it stops at 10,000. */
  message_count?: number | null;
}

export interface ClaimRequest {
  author: Author;
  user: User;
  note: string;
  proof: Proof | null;
  created_at: string;
}

export interface Invitation {
  url: string | null;
  bot_until: string | null;
}

export interface AuthorPage {
  service: string;
  total: number;
  claimed: number;
  authors: Author[];
  requests: ClaimRequest[];
  invitation: Invitation;
}

export const myClaims = (guildId: Id): Promise<MyClaims> => request("GET", `/guilds/${guildId}/claims`);

export const claim = (guildId: Id, body: ClaimStep): Promise<Outcome> => request("POST", `/guilds/${guildId}/claims`, { body });

/** Ask whose personal link this is, or let the bot send one to a username. */
export const greet = (code: string, body: { link?: string; username?: string }): Promise<Greeting> => request("POST", `/invites/${code}/greeting`, { body });

export async function listAuthors(guildId: Id, query: { query: string; claimed?: boolean; after?: Id; limit: number; with_counts?: boolean }): Promise<AuthorPage> {
  const page = await request<AuthorPage>("GET", `/guilds/${guildId}/imported-authors`, { query });
  for (const one of [...page.authors, ...page.requests.map((each) => each.author)]) [one.user, one.claimed_by].forEach(learn);
  for (const one of page.requests) learn(one.user);
  return page;
}

export type AuthorStep = "assign" | "decline" | "release" | "restore" | "link" | "erase";

export interface AuthorStepped {
  url: string | null;
  given: string[];
  skipped: string[];
}

export function steerAuthor(guildId: Id, id: Id, step: AuthorStep, userId?: Id) {
  return request<AuthorStepped>("POST", `/guilds/${guildId}/imported-authors/${id}`, { body: { step, user_id: userId } });
}

export function steerInvitation(guildId: Id, body: { step: "create" | "post" | "set_bot" | "forget_bot"; channel_id?: Id; content?: string; token?: string }) {
  return request<Invitation>("POST", `/guilds/${guildId}/invitation`, { body });
}
