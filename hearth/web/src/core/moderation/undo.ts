// Recorded actions of moderators, as the server shows them.
import type { Id } from "../api/types.ts";

/** How an effect stands. Only "ready" ones are taken back, and "changed" ones on request. */
export type Outlook = "ready" | "done" | "changed" | "gone" | "forbidden" | "limit";

/** One thing that an action changed. `id` and `name` belong to its channel, role or person. */
export interface Effect {
  kind: string;
  outlook: Outlook;
  id: Id;
  name?: string;
  /** The changed field, or the name of the role in a channel's overwrite. */
  key?: string;
  count?: number;
  user_id?: Id;
  channel_type?: number;
  old_value?: unknown;
  new_value?: unknown;
}

export interface Action {
  id: Id;
  user_id: Id | null;
  action_type: number;
  target_id: Id | null;
  reason: string | null;
  expires_at: string;
  effects: Effect[];
}

/** The reply to an undo. `left` has the actions that stay, wholly or in part. */
export interface Undone {
  undone: Id[];
  left: Action[];
}

/** The actions against people that their moderator can take back at once, as types of the audit log. */
export const OWN_ACTIONS = { timeout: 24, kick: 20, ban: 22, messages: 72 } as const;

/** Return whether an action must stay as a whole. */
export const isBlocked = (action: Action): boolean => action.effects.some(({ outlook }) => outlook === "forbidden" || outlook === "limit");
