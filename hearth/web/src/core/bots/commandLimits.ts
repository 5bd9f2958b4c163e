// Changes to the limits of commands, and what the limits mean together.
import { type Limit, TargetType } from "./commands.ts";
import type { Id } from "../api/types.ts";

/** An unsaved change of one entry. Without `permission`, it removes the entry. */
export type Change = Omit<Limit, "permission"> & { permission?: boolean };

/** One of the two lists of a command: its roles and members, or its channels. */
export interface Side {
  /** The entry for everyone, or for all channels. */
  base: Omit<Limit, "permission">;
  /** The limits of the command itself, and those of all commands. */
  own: Limit[];
  shared: Limit[];
}

/** Return limits with changes. Entries that somebody else has saved meanwhile stay. */
export function withChanges(saved: Limit[], changes: Change[]): Limit[] {
  const byId = new Map([...saved, ...changes].map((one): [Id, Change] => [one.id, one]));
  return [...byId.values()].filter((one): one is Limit => one.permission !== undefined);
}

/** Return whether the base is allowed, and the other entries that are in force. */
export function outcome({ base, own, shared }: Side): { open: boolean; allowed: Limit[]; denied: Limit[] } {
  const all = withChanges(shared, own).filter((one) => (one.type === TargetType.CHANNEL) === (base.type === TargetType.CHANNEL));
  const others = all.filter((one) => one.id !== base.id);
  return { open: all.find((one) => one.id === base.id)?.permission ?? true, allowed: others.filter((one) => one.permission), denied: others.filter((one) => !one.permission) };
}

/**
 * Return the changes that add an entry. The first one means "only this one", and later ones go on with the list as it is.
 * If the bot demands permissions (`demanding`), an entry adds to the members who have them.
 */
export function adding(side: Side, id: Id, type: number, demanding: boolean): Change[] {
  const { open, denied } = outcome(side);
  if (!open || demanding) return [{ id, type, permission: true }];
  if (denied.some((one) => side.own.includes(one))) return [{ id, type, permission: false }];
  return [{ ...side.base, permission: false }, { id, type, permission: true }];
}
