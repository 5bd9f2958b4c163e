// The order of channels, and the changes when one channel is moved.
import { compare } from "../../api/snowflake.ts";
import { type Channel, ChannelType, type Id } from "../../api/types.ts";

/** The new position of a channel, as the API takes it. */
export interface Move {
  id: Id;
  position: number;
  parent_id?: Id | null;
}

/** A place in the list. `parent` is a category or null, and `before` the next channel or null for the end. */
export interface Spot {
  parent: Id | null;
  before: Id | null;
}

const spoken = (one: Channel) => one.type === ChannelType.VOICE || one.type === ChannelType.STAGE;

/** Channels are sorted by kind first: categories, text channels, voice channels. */
const kind = (one: Channel) => (one.type === ChannelType.CATEGORY ? 0 : spoken(one) ? 2 : 1);

const order = (a: Channel, b: Channel) => kind(a) - kind(b) || (a.position ?? 0) - (b.position ?? 0) || compare(a.id, b.id);

/** Return the channels of the same kind in a category, in order. */
function row(all: Channel[], like: Channel, parent: Id | null): Channel[] {
  return all.filter((one) => kind(one) === kind(like) && (kind(one) === 0 || parentOf(all, one) === parent)).sort(order);
}

/** Return the category that a channel is shown in, or null. */
function parentOf(all: Channel[], one: Channel): Id | null {
  return all.some((each) => each.id === one.parent_id && each.type === ChannelType.CATEGORY) ? (one.parent_id as Id) : null;
}

/** Return the changes that move a channel to a place. The list is empty if the channel is there already. */
export function moves(all: Channel[], id: Id, to: Spot): Move[] {
  const one = all.find((each) => each.id === id);
  if (!one) return [];
  const parent = kind(one) === 0 ? null : to.parent;
  const others = row(all, one, parent).filter((each) => each.id !== id);
  const target = to.before === null ? undefined : all.find((each) => each.id === to.before);
  let at = others.findIndex((each) => each.id === to.before);
  // Beside a channel of another kind, the moved one goes to the nearest end of its own kind.
  if (at < 0) at = target && kind(target) < kind(one) ? 0 : others.length;
  if (target?.id === id) return [];
  const after = [...others.slice(0, at), one, ...others.slice(at)];
  return after.flatMap((each, position) => {
    const there = each.id === id && kind(one) !== 0 && parentOf(all, one) !== parent;
    if (!there && (each.position ?? 0) === position) return [];
    return [{ id: each.id, position, ...(there ? { parent_id: parent } : {}) }];
  });
}

/** Return the place one step up or down, which may be in the next category. Return null at the end of the list. */
export function step(all: Channel[], id: Id, by: 1 | -1): Spot | null {
  const one = all.find((each) => each.id === id);
  if (!one) return null;
  const parent = kind(one) === 0 ? null : parentOf(all, one);
  const here = row(all, one, parent);
  const at = here.findIndex((each) => each.id === id);
  if (by < 0 && at > 0) return { parent, before: (here[at - 1] as Channel).id };
  if (by > 0 && at < here.length - 1) return { parent, before: here[at + 2]?.id ?? null };
  if (kind(one) === 0) return null;
  const parents = [null, ...all.filter((each) => kind(each) === 0).sort(order).map((each) => each.id)];
  const next = parents[parents.indexOf(parent) + by];
  if (next === undefined) return null;
  return { parent: next, before: by < 0 ? null : (row(all, one, next)[0]?.id ?? null) };
}
