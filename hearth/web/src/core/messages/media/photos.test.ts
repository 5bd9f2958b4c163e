import { expect, test } from "vitest";
import { isLargePhoto, readPhotoHeader, screenSize } from "./photos.ts";

const JPEG = "\xff\xd8\xff\xe1\0\0";
const exif = (tag: string, value = "\x01") => `Exif\0\0MM\0*\0\0\0\x08\0\x01${tag}\0\x03\0\0\0\x01\0${value}\0\0`;
const MAKE = exif("\x01\x0f");

test.each<[string, string, number, number, boolean]>([
  ["camera.jpg", JPEG + MAKE, 4000, 2252, true],
  ["little-endian.jpg", `${JPEG}Exif\0\0II*\0\x08\0\0\0\x01\0\x0f\x01`, 4000, 2252, true],
  ["rotated.jpg", JPEG + exif("\x01\x12", "\x06"), 2252, 4000, true],
  ["without tags.jpg", JPEG, 3024, 4032, true],
  ["damaged tags.jpg", JPEG + MAKE.slice(0, 12), 3024, 4032, true],
  ["panorama.heic", `\0\0\0\x18ftypheicExif\0\0\0\0${MAKE}`, 16000, 3600, true],
  ["small.jpg", JPEG + MAKE, 1600, 1200, false],
  ["Screenshot_1.jpg", JPEG + MAKE, 1440, 3120, false],
  ["marked.jpg", `${JPEG + MAKE}Screenshot`, 1440, 3120, false],
  ["phone screen.jpg", JPEG + exif("\x01\x12"), 1440, 9000, false],
  ["tablet screen.jpg", JPEG, 2064, 2752, false],
  ["png.jpg", `\x89PNG${MAKE}`, 4032, 3024, false],
  ["animation.gif", "GIF89a", 4032, 3024, false],
  ["sequence.heic", `\0\0\0\x18ftypmsf1${MAKE}`, 4032, 3024, false],
])("whether %s is scaled", (name, content, width, height, expected) => {
  const bytes = Uint8Array.from(content, (char) => char.charCodeAt(0));
  const header = readPhotoHeader(bytes, name);
  expect(header !== null && isLargePhoto(header, { width, height })).toBe(expected);
});

test.each([
  [6048, 8064, 1536, 2048],
  [16000, 3600, 4800, 1080],
  [32768, 2000, 8192, 500],
  [6000, 800, 6000, 800],
])("%i × %i becomes %i × %i", (width, height, ...expected) => {
  expect(Object.values(screenSize({ width, height }))).toEqual(expected);
});
