import { expect, test } from "vitest";
import { hostedUrl } from "../../api/cdn.ts";
import { isOnlyMediaLink } from "./gif.ts";
import { gifsIn, uniqueGifs } from "./collect.ts";
import { masonry, neighbor } from "./masonry.ts";

const LINK = "https://gifs.example/view/cat";
const image = { url: "https://chat.example/cdn/attachments/1/2/a.gif?ex=1", width: 4, height: 3, flags: 32 };
const upload = { ...image, id: "2", filename: "a.gif", size: 99 };
const embeds = [{ type: "image", url: LINK, thumbnail: image }];

test("a link is hidden only if it is the whole text and its GIF is displayed", () => {
  expect(isOnlyMediaLink({ content: LINK, embeds })).toBe(true);
  expect(isOnlyMediaLink({ content: `look ${LINK}`, embeds })).toBe(false);
  expect(isOnlyMediaLink({ content: LINK, embeds: [{ ...embeds[0], type: "rich" }] })).toBe(false);
  expect(isOnlyMediaLink({ content: LINK, embeds: [{ ...embeds[0], thumbnail: { url: LINK } }] })).toBe(false);
});

test("other sites' media folders are not taken for this server's", () => {
  expect(hostedUrl("https://gifs.example/media/abc/cat.gif")).toBeUndefined();
  expect(hostedUrl("//gifs.example/cat.gif")).toBeUndefined();
  expect(hostedUrl(image.url)).toBe("/cdn/attachments/1/2/a.gif?ex=1");
});

test("the picker lists reposts once, and no spoilers or still images", () => {
  const attachments = [upload, { ...upload, url: image.url.replace("/2/", "/3/") }];
  expect(uniqueGifs(gifsIn({ content: LINK, attachments, embeds })).map((gif) => gif.url)).toEqual([null, LINK]);
  const hidden = [
    { ...upload, filename: "SPOILER_a.gif", flags: 40 },
    { ...upload, flags: 0 },
  ];
  expect(gifsIn({ content: `||${LINK}||`, attachments: hidden, embeds })).toEqual([]);
});

test("tiles neither overlap nor move when more load, and arrow keys lead back", () => {
  const sizes = Array.from({ length: 60 }, (_, n) => ({ width: 1 + ((n * 131) % 500), height: 1 + ((n * 71) % 400) }));
  const cells = masonry(sizes, 2);
  expect(masonry(sizes.slice(0, 24), 2)).toEqual(cells.slice(0, 24));
  for (const [index, cell] of cells.slice(0, 50).entries()) {
    const below = neighbor(cells, index, "ArrowDown");
    expect(cells[below]?.top).toBe(cell.top + cell.height);
    expect(neighbor(cells, below, "ArrowUp")).toBe(index);
    expect(cells[neighbor(cells, index, cell.column ? "ArrowLeft" : "ArrowRight")]?.column).toBe(1 - cell.column);
  }
});
