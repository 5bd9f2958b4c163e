import { expect, test } from "vitest";
import { playerFor } from "./players.ts";

const YOUTUBE = "https://www.youtube-nocookie.com/embed/abcdefgh_-1?autoplay=1&start=";

test.each([
  ["https://www.youtube.com/watch?v=abcdefgh_-1&t=1m30s", `${YOUTUBE}90`],
  ["https://youtu.be/abcdefgh_-1?si=tracker&t=7", `${YOUTUBE}7`],
  ["https://m.youtube.com/shorts/abcdefgh_-1?t=soon", `${YOUTUBE}0`],
  ["https://vimeo.com/12/ab", "https://player.vimeo.com/video/12?autoplay=1&dnt=1&h=ab"],
  ["https://www.youtube.com/channelname", undefined],
  ["https://www.youtube.com/watch?v=../redirect", undefined],
  ["https://youtube.com.example.org/watch?v=abcdefgh_-1", undefined],
  ["not a link", undefined],
])("the player of %s", (link, url) => {
  expect(playerFor(link)?.url).toBe(url);
});
