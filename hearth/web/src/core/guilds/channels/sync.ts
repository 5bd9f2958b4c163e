// Which channels share the permissions of their category. The server changes these channels with the category.
import type { Channel, Overwrite } from "../../api/types.ts";

/** Return whether two lists have the same rules, in any order. Empty rules do not count. */
export function sameRules(one: readonly Overwrite[] | undefined, other: readonly Overwrite[] | undefined): boolean {
  const text = (list: readonly Overwrite[] | undefined) =>
    (list ?? []).filter(({ allow, deny }) => allow !== "0" || deny !== "0").map(({ id, type, allow, deny }) => `${type}:${id}:${allow}:${deny}`).sort().join();
  return text(one) === text(other);
}

/** Split the channels of a category into those that change with it and those with their own rules. */
export function followers(category: Channel, channels: readonly Channel[]): { follow: Channel[]; differ: Channel[] } {
  const inside = channels.filter((one) => one.parent_id === category.id && (one.type < 10 || one.type > 12));
  const follows = (one: Channel) => sameRules(one.permission_overwrites, category.permission_overwrites);
  return { follow: inside.filter(follows), differ: inside.filter((one) => !follows(one)) };
}
