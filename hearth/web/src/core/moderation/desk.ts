// The members page, the panel for a person and dry runs of permissions, as the server shows them.
import type { AuditEntry, Id, Member, Overwrite, User } from "../api/types.ts";

/** Maximum members in one action. */
export const MOST_AT_ONCE = 200;

/** A reason for moderators to look at a member. */
export type Signal = "flagged" | "reported" | "timed_out" | "queued" | "automod";

export interface RosterEntry {
  member: Member;
  /** A date in UTC, without a time. */
  last_active: string | null;
  signals: Signal[];
  /** The earlier name that the search found. */
  former_name: string | null;
}

export interface RosterPage {
  members: RosterEntry[];
  total: number;
  next: string | null;
}

export interface Note {
  id: Id;
  author_id: Id;
  content: string;
}

/** Fields that the moderator may not read are null. */
export interface Person {
  user: User;
  member: Member | null;
  last_active: string | null;
  signals: Signal[];
  banned: boolean | null;
  former_names: { name: string; until: string }[];
  invite: { code: string | null; inviter_id: Id | null } | null;
  notes: Note[] | null;
  actions: AuditEntry[] | null;
  users: User[];
}

export type MembersAction =
  | { action: "timeout"; duration_seconds: number }
  | { action: "ban"; delete_message_seconds: number }
  | { action: "give_role" | "take_role"; role_id: Id }
  | { action: "kick" | "flag" | "unflag" };

export interface Outcome {
  done: Id[];
  failed: { user_id: Id; code: number; message: string }[];
}

/** A change of permissions for a dry run. */
export type Change =
  | { change: "role"; role_id: Id; permissions: string }
  | { change: "delete_role"; role_id: Id }
  | { change: "give_role" | "take_role"; role_id: Id; user_ids: Id[] }
  | { change: "overwrites"; channel_id: Id; permission_overwrites: Overwrite[] }
  | { change: "sync"; channel_id: Id; parent_id: Id };

/** Channels that the same `count` members gain or lose. `members` are the first of them. */
export interface Effect {
  channel_ids: Id[];
  count: number;
  members: Member[];
  includes_you: boolean;
}

export interface DryRun {
  gains: Effect[];
  losses: Effect[];
}

/** A member, or somebody with one role. */
export type Viewer = { user_id: Id } | { role_id: Id };

/** Somebody's permissions in a community, and by ID in each channel that the person sees. */
export interface View {
  permissions: string;
  channels: Record<Id, string>;
}
