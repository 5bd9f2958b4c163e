// Chooses the video that floats over other channels, and its corner.
import type { Id } from "../../core/api/types.ts";
import { isUnwatched, type Tile } from "./room/tiles.ts";

const CORNERS = ["top-right", "bottom-right", "bottom-left", "top-left"] as const;
export type Corner = (typeof CORNERS)[number];

export const nextCorner = (corner: Corner): Corner => CORNERS[CORNERS.indexOf(corner) + 1] ?? CORNERS[0];

/** `x` and `y` are fractions of the window's size. */
export const nearestCorner = (x: number, y: number): Corner =>
  `${y < 0.5 ? "top" : "bottom"}-${x < 0.5 ? "left" : "right"}`;

/** Return the spotlight, a watched stream, the last speaker's camera or any other camera, in this order. */
export function floatingTile(
  tiles: Tile[],
  watched: number[],
  spotlight: string | null,
  lastSpeaker?: Id,
): Tile | undefined {
  const videos = tiles.filter((tile) => tile.ssrc !== undefined && !isUnwatched(tile, watched));
  return (
    videos.find((tile) => tile.key === spotlight) ??
    videos.find((tile) => tile.kind === "screen") ??
    videos.find((tile) => tile.userId === lastSpeaker) ??
    videos[0]
  );
}
