// A role that is being edited, while other people may edit the same role.
import type { Role } from "../api/types.ts";

/** The parts of a role that the editor changes. */
export interface Look {
  name: string;
  /** 0 is no colour. */
  color: number;
  hoist: boolean;
  mentionable: boolean;
  permissions: bigint;
}

const PARTS = ["name", "color", "hoist", "mentionable"] as const;

export function lookOf(role: Role): Look {
  const { name, color, hoist, mentionable, permissions } = role;
  return { name, color, hoist, mentionable, permissions: BigInt(permissions) };
}

export function same(one: Look, other: Look): boolean {
  return one.permissions === other.permissions && PARTS.every((part) => one[part] === other[part]);
}

/**
 * Return a draft that keeps its own changes and takes all others from the role's newest state. `before` is the
 * state that the draft began with. Each permission counts for itself.
 */
export function merge(draft: Look, before: Look, now: Look): Look {
  const changed = draft.permissions ^ before.permissions;
  const permissions = (now.permissions & ~changed) | (draft.permissions & changed);
  const parts = PARTS.map((part) => [part, draft[part] === before[part] ? now[part] : draft[part]]);
  return { ...(Object.fromEntries(parts) as unknown as Look), permissions };
}

/** Return the fields to send for a draft: only those that differ from the role. */
export function changes(draft: Look, now: Look): Partial<Role> {
  const parts = PARTS.filter((part) => draft[part] !== now[part]).map((part) => [part, draft[part]]);
  const permissions = draft.permissions === now.permissions ? {} : { permissions: draft.permissions.toString() };
  return { ...(Object.fromEntries(parts) as Partial<Role>), ...permissions };
}
