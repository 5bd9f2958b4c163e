import { expect, test } from "vitest";
import type { Tile } from "./room/tiles.ts";
import { floatingTile, nearestCorner, nextCorner } from "./floating.ts";

const tiles: Tile[] = [
  { key: "2 0", userId: "2", kind: "screen", ssrc: 20 },
  { key: "1", userId: "1", kind: "video" },
  { key: "2", userId: "2", kind: "video", ssrc: 21 },
  { key: "3", userId: "3", kind: "video", ssrc: 31 },
];

test("the spotlight floats before a watched stream, the speaker and other cameras", () => {
  expect(floatingTile(tiles, [20], "2", "3")?.ssrc).toBe(21);
  expect(floatingTile(tiles, [20], null, "3")?.ssrc).toBe(20);
  expect(floatingTile(tiles, [], null, "3")?.ssrc).toBe(31);
  expect(floatingTile(tiles, [], null)?.ssrc).toBe(21);
});

test("unwatched streams and the user's own video never float", () => {
  expect(floatingTile(tiles.slice(0, 2), [], "2 0", "1")).toBeUndefined();
});

test("the video ends in a corner, even if it is dropped outside the window", () => {
  expect(nearestCorner(-1, 2)).toBe("bottom-left");
  expect(nextCorner("top-left")).toBe("top-right");
});
