import { expect, test } from "vitest";
import type { DirectGifsObject } from "../../api/schema.ts";
import { parsePage, searchUrl } from "./providerApi.ts";

const ORIGIN = "https://gifs.example";
const giphy: DirectGifsObject = {
  name: "GIPHY",
  api_origin: ORIGIN,
  media_origins: [ORIGIN],
  page_pattern: "",
  key: "k/1",
  rating: "g",
};
const klipy: DirectGifsObject = { ...giphy, name: "KLIPY" };
const file = { url: `${ORIGIN}/a.gif?cid=1`, width: "20", height: "10" };
const gif = { src: file.url, url: file.url, title: "", width: 20, height: 10, video: false };

test("requests carry the query, page, key and rating", () => {
  expect(searchUrl(giphy, "a&b", 2)).toBe(`${ORIGIN}/v1/gifs/search?q=a%26b&offset=24&limit=24&api_key=k%2F1&rating=g`);
  expect(searchUrl(klipy, "", 2)).toMatch(/v1\/k%2F1\/gifs\/trending\?page=2&.*content_filter=high$/);
});

test.each([
  null,
  {},
  { ...file, size: "99000000" },
  { ...file, width: "0" },
  { ...file, url: `${ORIGIN}.test/a.gif` },
  { ...file, url: `${ORIGIN}/a @everyone` },
])("the unusable rendition %j is skipped", (unusable) => {
  const data = [null, { title: null, images: { original: unusable, downsized: file } }];
  expect(parsePage(giphy, 200, { data })).toEqual({ gifs: [gif], has_more: false });
  const items = [{ type: "ad" }, { file: { md: { webp: unusable, gif: file }, sm: [] } }];
  expect(parsePage(klipy, 200, { data: { data: items, has_next: true } })).toEqual({ gifs: [gif], has_more: true });
});

test("an empty page ends the results, whatever the total", () => {
  expect(parsePage(giphy, 200, { data: [], pagination: { offset: 24, total_count: 4999 } }).has_more).toBe(false);
});

test.each([
  [200, { data: [], meta: { status: 200, response_id: "" } }, "Can't reach"],
  [200, { data: [], meta: { status: 429 } }, "rate limit"],
  [200, { data: [{}] }, "unexpected"],
  [200, undefined, "unexpected"],
  [401, undefined, "API key"],
  [0, undefined, "content blocker"],
])("status %i with %j is an error", (status, body, message) => {
  expect(() => parsePage(giphy, status, body)).toThrow(message);
});
