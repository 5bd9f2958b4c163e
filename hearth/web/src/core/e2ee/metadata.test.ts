import { expect, test } from "vitest";
import { hasMetadata, isRarePhoto, withoutVideoTags } from "./metadata.ts";

const PLACE = "+48.8577+002.2950/";
const box = (type: string, content: string) => `\0\0\0${String.fromCharCode(8 + content.length)}${type}${content}`;
const blank = (content: string) => box("free", "\0".repeat(content.length));
const clean = async (content: string, type = "video/mp4") => (await withoutVideoTags(new File([content], "a", { type }))).text();

test("a video loses its tags, and every other byte keeps its place", async () => {
  const video = (tags: (type: string) => string) =>
    box("ftyp", "isom") + box("mdat", "udta frames") + box("moov", box("trak", tags("udta")) + tags("udta") + tags("meta"));
  expect(await clean(video((type) => box(type, PLACE)))).toBe(video(() => blank(PLACE)));
});

test("a damaged video and other files stay as they are", async () => {
  const cut = box("ftyp", "isom") + box("mdat", "frames and more frames").slice(0, -2);
  expect(await clean(cut)).toBe(cut);
  const song = box("ftyp", "M4A ") + box("udta", "The song's title");
  expect(await clean(song, "audio/mp4")).toBe(song);
});

test.each([
  ["II*\0", "", true],
  ["MM\0*", "", true],
  ["\0\0\0\x18ftypcrx ", "", true],
  ["8BPS", "image/vnd.adobe.photoshop", true],
  ["<svg", "image/svg+xml", false],
  ["IIR filters", "text/plain", false],
])("%j of the type %j is a photo: %s", async (start, type, isPhoto) => {
  expect(await isRarePhoto(new Blob([start], { type }))).toBe(isPhoto);
});

test.each(["eXIfMM", "EXIF\x10\0\0\0II", "Exif\0", "exif:GPSLatitude"])(
  "the mark %j is found across two slices",
  async (mark) => {
    const frames = new Uint8Array((4 << 20) - 2);
    expect(await hasMetadata(new Blob([frames, mark]))).toBe(true);
    expect(await hasMetadata(new Blob([frames, "frames"]))).toBe(false);
  },
);
