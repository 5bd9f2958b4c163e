// Tests of preview sizes, mosaics, crop geometry and text decoding.
import { expect, test } from "vitest";
import { marker } from "../search.ts";
import { initialCrop, MAX_ZOOM, pan, zoom, zoomOf } from "./crop.ts";
import { sniffImage } from "./formats.ts";
import { MAX_SIZE, rowLength, tileSize } from "./layout.ts";
import { previewUrl } from "./preview.ts";
import { decodeText, legacyEncodingOf, matchingLines, textLanguage } from "./text.ts";

const url = "/media/attachments/1/2/a.jpg?ex=1";
const photo = { url, width: 4032, height: 3024, size: 4e6, content_type: "image/jpeg" };

test("previews grow with the box and the pixel ratio", () => {
  const side = (...args: Parameters<typeof previewUrl>) => Number(/width=(\d+)/.exec(previewUrl(...args))?.[1]);
  expect([1, 2, 3].map((pixelRatio) => side(photo, MAX_SIZE, { pixelRatio }))).toEqual([512, 1024, 1024]);
  const panorama = { ...photo, width: 8000, height: 1000 };
  expect([false, true].map((cover) => side(panorama, { width: 100, height: 100 }, { cover }))).toEqual([128, 1024]);
  expect(side({ url: `${url}&width=16` }, MAX_SIZE)).toBe(512);
});

test("only small files that every browser decodes load as they are", () => {
  const small = { ...photo, width: 300, height: 200, size: 9000 };
  expect(previewUrl(small, MAX_SIZE)).toBe(url);
  expect(previewUrl({ ...small, content_type: "image/heic" }, MAX_SIZE)).toContain("format=webp");
  expect(previewUrl({ ...photo, size: 9000 }, MAX_SIZE)).toContain("quality=preview");
  expect(previewUrl({ ...small, flags: 32 }, MAX_SIZE, { still: true })).toContain("animated=false");
});

test("mosaics have no holes, and extreme shapes stay visible", () => {
  for (let count = 2; count <= 10; count++) {
    let index = 0;
    while (index < count) index += rowLength(index, count);
    expect(index).toBe(count);
  }
  expect(tileSize({ width: 1080, height: 20_000 }, 0, 1)).toEqual({ width: 120, height: 320 });
  expect(tileSize({ width: 20_000, height: 500 }, 0, 1)).toEqual({ width: 520, height: 64 });
  expect(tileSize({ width: 40, height: 20 }, 0, 1)).toEqual({ width: 40, height: 20 });
});

test("a crop keeps its shape and stays inside the image", () => {
  let seed = 1;
  const random = (min: number, max: number) => {
    seed = (seed * 48_271) % 2_147_483_647;
    return min + (seed / 2_147_483_647) * (max - min);
  };
  const point = () => ({ x: random(-2, 2), y: random(-2, 2) });
  for (let round = 0; round < 50; round++) {
    const image = { width: random(1, 9000), height: random(1, 9000) };
    const aspect = random(1, 4);
    let crop = initialCrop(image, aspect);
    for (let step = 0; step < 20; step++) {
      crop = step % 2 ? pan(crop, point()) : zoom(crop, random(0, 3), point());
      expect((crop.width * image.width) / (crop.height * image.height)).toBeCloseTo(aspect);
      expect(Math.min(crop.x, crop.y)).toBeGreaterThanOrEqual(0);
      expect(Math.max(crop.x + crop.width, crop.y + crop.height, zoomOf(crop) / MAX_ZOOM)).toBeLessThan(1 + 1e-9);
    }
  }
});

test("zooming keeps the spot under the pointer", () => {
  const crop = initialCrop({ width: 200, height: 100 }, 1);
  expect(zoom(crop, 2, { x: 1, y: 0 })).toEqual({ x: 0.5, y: 0, width: 0.25, height: 0.5 });
});

test.each([
  ["\x89PNG....acTL....IDAT", "png", true],
  ["\x89PNG....IDAT....acTL", "png", false],
  ["RIFF....WEBPVP8X....\x12", "other", true],
  ["RIFF....WEBPVP8X....\x10", "other", false],
  ["....ftypheic", "other", false],
  ["%PDF-1.4", "unknown", false],
])("the header %j is recognized", (header, type, animated) => {
  expect(sniffImage(Buffer.from(header, "latin1"))).toEqual({ type, animated });
});

test("Unicode text reads the same in every encoding, wherever it is cut", () => {
  const text = "a log of the day\nGrüße мир 日本語 🔥";
  for (const newline of ["\n", "\r\n", "\r"]) {
    const saved = text.replace("\n", newline);
    const wide = () => Buffer.from(`\ufeff${saved}`, "utf16le");
    for (const file of [Buffer.from(saved), Buffer.from(`\ufeff${saved}`), wide(), wide().swap16()]) {
      expect(decodeText(file, false, "windows-1252")).toEqual({ text, isLegacy: false });
      for (let end = 8; end < file.length; end++) {
        expect(text).toContain(decodeText(file.subarray(0, end), true, "windows-1252")?.text);
      }
    }
  }
});

test("code pages are marked as a guess, and binary data has no preview", () => {
  const read = (bytes: string, locale = "en") => {
    return decodeText(Buffer.from(bytes, "latin1"), false, legacyEncodingOf(locale));
  };
  expect(read("caf\xe9")).toEqual({ text: "café", isLegacy: true });
  expect(read("\xec\xe8\xf0", "ru-RU")).toEqual({ text: "мир", isLegacy: true });
  expect(read("\x1b[31merror\x1b[0m\x1a")?.text).toBe("error");
  expect(read("\x7fELF\x02\x01\x01\0\0\0\0")).toBeNull();
  const names = ["Bot.PY", "server.log.1", "Dockerfile", "a.pdf"];
  expect(names.map((name) => textLanguage(name))).toEqual(["py", "", "dockerfile", undefined]);
});

test("a result shows the lines with most of the words, starting near the first", () => {
  const log = ["kiln on", "idle", "kiln hot", `${"x".repeat(200)} kiln cracked`].join("\n");
  expect(matchingLines(log, marker("kiln crack"), 2)).toBe(`kiln on\n…${"x".repeat(15)} kiln cracked`);
  expect(matchingLines(log, marker("glaze"), 2)).toBe("");
});
