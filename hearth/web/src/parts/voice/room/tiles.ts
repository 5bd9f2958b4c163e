// The tiles of a room, and how they fill the space.
import type { Id } from "../../../core/api/types.ts";
import { screenKey } from "../../../store/voice/voiceRoom.ts";

export interface Tile {
  key: string;
  userId: Id;
  /** The stream of the tile. Undefined is an avatar. */
  ssrc?: number;
  kind: "face" | "video" | "screen";
  /** The person's own video. */
  media?: MediaStream;
}

interface Shows {
  type: "video" | "screen";
  ssrc: number;
  active: boolean;
}

/** Return screens first, then people in the order of the list. A camera replaces the avatar. */
export function tilesOf(
  users: Id[], me: Id, streams: Record<Id, Shows[]>, own: { camera: MediaStream | null; screen: MediaStream | null },
): Tile[] {
  const screens: Tile[] = [];
  const people: Tile[] = [];
  for (const userId of users) {
    if (userId === me) {
      if (own.screen) screens.push({ key: "screen", userId, kind: "screen", media: own.screen });
      people.push(own.camera ? { key: userId, userId, kind: "video", media: own.camera } : { key: userId, userId, kind: "face" });
      continue;
    }
    const shown = (streams[userId] ?? []).filter((one) => one.active);
    // A stream gets a new SSRC when it reconnects, but its tile stays.
    shown.filter((one) => one.type === "screen").forEach(({ ssrc }, i) => screens.push({ key: screenKey(userId, i), userId, kind: "screen", ssrc }));
    const camera = shown.find((one) => one.type === "video");
    people.push(camera ? { key: userId, userId, kind: "video", ssrc: camera.ssrc } : { key: userId, userId, kind: "face" });
  }
  return [...screens, ...people];
}

/** Return whether a tile is somebody else's screen that the person has not chosen to watch. */
export function isUnwatched(tile: Tile, watched: number[]): boolean {
  return tile.kind === "screen" && tile.ssrc !== undefined && !watched.includes(tile.ssrc);
}

/** The preferred width of a tile, relative to its height. Avatars are round, so tiles are rather high. */
const RATIO = 1.2;

/** Return the number of columns that makes the tiles largest. */
export function columnsFor(count: number, width: number, height: number, gap: number): number {
  let best = 1;
  let largest = 0;
  for (let columns = 1; columns <= count; columns += 1) {
    const rows = Math.ceil(count / columns);
    const wide = Math.min((width - gap * (columns - 1)) / columns, ((height - gap * (rows - 1)) / rows) * RATIO);
    if (wide > largest) [largest, best] = [wide, columns];
  }
  return best;
}
