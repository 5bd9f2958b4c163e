// Reports by members, and appeals against bans.
import type { Attachment, Id, User } from "../api/types.ts";

export const CATEGORIES = ["spam", "harassment", "hate", "sexual", "danger", "other"] as const;
export type Category = (typeof CATEGORIES)[number];

/** Return the name of a category among the texts, where "other" would be a plural form. */
export const keyOf = (category: Category) => (category === "other" ? "else" : category);

export interface Case {
  id: Id;
  guild_id: Id;
  created_at: string;
  state: "open" | "actioned" | "dismissed" | "accepted" | "denied";
  answer: string;
  decided_at: string | null;
}

export interface Quote {
  id: Id;
  author_id: Id;
  author_name: string;
  content: string;
  files: string[];
  attachments?: Attachment[];
  age_restricted?: boolean;
  /** Present for an encrypted message: whether its author has signed the text. */
  is_verified?: boolean;
  signed?: string;
}

export interface Report extends Case {
  reporter: User | null;
  user: User | null;
  moderator: User | null;
  category: Category | "automod_fault";
  comment: string;
  names: string[];
  bio: string;
  channel_id: Id | null;
  channel_name: string;
  message_id: Id | null;
  context: Quote[];
}

export interface Appeal extends Case {
  text: string;
  user: User;
  moderator: User | null;
  ban_reason: string | null;
}

export interface MyReport extends Case {
  guild_name: string;
  names: string[];
  message_id: Id | null;
  category: Category;
  comment: string;
  seen: boolean;
}

export interface MyBan {
  guild_id: Id;
  guild_name: string;
  reason: string | null;
  lifted: boolean;
  appeal: (Case & { text: string; seen: boolean }) | null;
  can_appeal: boolean;
}

export type NoticeKind =
  | "timeout"
  | "timeout_ended"
  | "kick"
  | "sso_removal"
  | "prune"
  | "ban"
  | "unban"
  | "membership_restored"
  | "admitted"
  | "nickname"
  | "thread_deleted"
  | "messages_deleted"
  | "messages_moved"
  | "messages_restored";

/** A moderator's action against the user or their messages. */
export interface MyNotice {
  id: Id;
  guild_id: Id | null;
  guild_name: string;
  created_at: string;
  kind: NoticeKind;
  actor: "moderator" | "bot" | "automod" | "operator";
  reason: string | null;
  channel_id: Id | null;
  count: number;
  sent_at: string | null;
  until: string | null;
  seen: boolean;
}

export interface MyCases {
  reports: MyReport[];
  bans: MyBan[];
  notices: MyNotice[];
}

/** Return whether a report or an appeal has an outcome that its author has not read. */
export const isNews = (one: { state: string; seen: boolean } | null): boolean => one !== null && one.state !== "open" && !one.seen;
