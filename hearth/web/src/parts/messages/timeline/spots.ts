// Remembers where the reader left each channel, also after the page loads again.
import { onCleanup } from "solid-js";
import { compare } from "../../../core/api/snowflake.ts";
import type { Id } from "../../../core/api/types.ts";
import { channels } from "../../../store/guilds/channels.ts";
import { hasNews, lastRead } from "../../../store/notifications/reads.ts";
import { carried } from "../../../store/shell/carried.ts";
import type { Anchor, Spot } from "./anchor.ts";

/** Positions by channel. Null is the end of a channel. */
export type Spots = Record<Id, Spot | null>;

interface OpenTimeline {
  /** Return where the reader is, or undefined while the channel loads. */
  spot: () => Spot | null | undefined;
  returnTo: (spot: Spot | null) => void;
}

/** `readTo` is the read mark of a channel that the reader left unread. */
type LeftSpot = Spot & { readTo?: Id };

/** Where the reader left each channel, unless at its end. */
const left: Map<Id, LeftSpot> = new Map(carried("spots", currentSpots));
const open = new Map<Id, OpenTimeline>();
/** The positions of a history entry that no timeline has restored yet. */
let returning: Spots = {};

function record(channelId: Id, spot: Spot | null | undefined): void {
  const channel = channels[channelId];
  if (spot) left.set(channelId, { ...spot, readTo: channel && hasNews(channel) ? lastRead(channel) : undefined });
  else if (spot === null) left.delete(channelId);
}

function currentSpots(): [Id, LeftSpot][] {
  for (const [id, timeline] of open) record(id, timeline.spot());
  return [...left];
}

/** Return where the reader left a channel, or undefined if that was its end, or they have read on elsewhere. */
export function spotIn(channelId: Id): Spot | undefined {
  const spot = left.get(channelId);
  const channel = channels[channelId];
  const hasReadOn = spot?.readTo && channel && compare(lastRead(channel), spot.readTo) > 0;
  return hasReadOn ? undefined : spot;
}

/** Return the positions of the timelines on screen, for a history entry. This costs no layout. */
export function visibleSpots(): Spots {
  const spots: Spots = {};
  for (const [id, timeline] of open) {
    const spot = timeline.spot();
    if (spot !== undefined) spots[id] = spot;
  }
  return spots;
}

/** Restore a history entry's positions, which override a message link. Call this just before the path changes. */
export function returnToSpots(spots: Spots): void {
  returning = { ...spots };
  // The timelines that the new path opens have taken their positions by then.
  queueMicrotask(() => {
    for (const [id, timeline] of open) {
      const spot = takeReturn(id);
      if (spot !== undefined && JSON.stringify(spot) !== JSON.stringify(timeline.spot())) timeline.returnTo(spot);
    }
  });
}

export const isReturning = (channelId: Id): boolean => channelId in returning;

/** Return the position that `returnToSpots` has for a channel, once. */
export function takeReturn(channelId: Id): Spot | null | undefined {
  const spot = returning[channelId];
  delete returning[channelId];
  return spot;
}

/** Remember where the reader is when the channel closes. Call this once in each visit. */
export function rememberSpot(channelId: Id, anchor: Anchor, isOpening: () => boolean, returnTo: OpenTimeline["returnTo"]): void {
  const spot = () => {
    const now = anchor.place();
    // The position of a channel that is still loading is not one that the reader chose.
    if (isOpening()) return undefined;
    return now?.key.startsWith("~") ? null : now;
  };
  open.set(channelId, { spot, returnTo });
  onCleanup(() => {
    record(channelId, spot());
    open.delete(channelId);
  });
}
