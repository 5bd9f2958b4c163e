// Tests of the pictures that stay in the browser, with a stand-in for its cache.
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { ROOM } from "../../../core/shell/room.ts";
import { keepPictures } from "./pictures.ts";

const MB = 1024 * 1024;
const pathOf = (url: string) => new URL(url, "https://chat.example.org").pathname;

let kept: Map<string, Response> | null;
let asked: string[];

beforeEach(() => {
  kept = null;
  asked = [];
  const cache = (all: Map<string, Response>) => ({
    keys: async () => [...all.keys()].map((url) => ({ url: `https://chat.example.org${url}` })),
    match: async (url: string, { ignoreSearch = false } = {}) =>
      all.get(url) ?? (ignoreSearch ? [...all].find(([one]) => pathOf(one) === pathOf(url))?.[1] : undefined),
    put: async (url: string, answer: Response) => all.set(url, answer),
    delete: async ({ url }: { url: string }) => all.delete(url.replace("https://chat.example.org", "")),
  });
  vi.stubGlobal("caches", { open: async () => cache((kept ??= new Map())), delete: async () => (kept = null) });
  vi.stubGlobal("fetch", async (url: string) => {
    asked.push(url);
    return { ok: true, status: 200, headers: new Headers(), blob: async () => ({ size: 2 * MB, type: "image/webp" }) };
  });
});
afterEach(() => vi.unstubAllGlobals());

const numbered = (from: number, count: number) => Array.from({ length: count }, (_, i) => `/cdn/emojis/${from + i}.webp?size=64`);

test("the oldest pictures leave when there is no more room", async () => {
  const most = ROOM.pictures / (2 * MB);
  await keepPictures(numbered(100, most + 5), () => true);
  expect([...(kept?.keys() ?? [])]).toEqual(numbered(100, most));
  asked = [];
  await keepPictures([...numbered(98, 2), ...numbered(100, most + 5)], () => true);
  expect(new Set(kept?.keys())).toEqual(new Set(numbered(98, most)));
  expect(asked).toEqual(numbered(98, 2));
});

test("a picture is not loaded again when its address gets a new signature", async () => {
  await keepPictures(["/media/attachments/1/2/a.png?ex=1"], () => true);
  await keepPictures(["/media/attachments/1/2/a.png?ex=2"], () => true);
  expect([...(kept?.keys() ?? [])]).toEqual(["/media/attachments/1/2/a.png?ex=2"]);
  expect(asked).toEqual(["/media/attachments/1/2/a.png?ex=1&quality=preview"]);
});

test("nothing stays after a log-out, also if pictures were still on their way", async () => {
  await keepPictures(numbered(200, 3), () => asked.length < 2);
  expect(kept).toBeNull();
});

test("an unsigned link to an attachment isn't requested", async () => {
  await keepPictures(["/cdn/attachments/1/2/a.png", ...numbered(300, 1)], () => true);
  expect(asked).toEqual(numbered(300, 1));
});
