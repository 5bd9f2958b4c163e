// Tells camera photos from other images, and chooses the size at which a phone sends them.
import type { Size } from "./preview.ts";

/** 2,048 × 1,536. A limit on the area suits every aspect ratio. */
const SCREEN_PIXELS = 2048 * 1536;
/** A panorama keeps enough height to fill a screen. */
const MIN_SHORT_SIDE = 1080;
/** Phones fail on longer canvases. With the side above, this also stays within the 16.7 million pixels of iOS. */
const MAX_LONG_SIDE = 8192;
/** No screen with a camera's 4:3 shape has a longer short side. */
const MAX_SCREEN_SIDE = 2160;

const ORIENTATION_TAG = 0x0112;
/** Make, Model and GPS. */
const CAMERA_TAGS = new Set([0x010f, 0x0110, 0x8825]);

export interface PhotoHeader {
  hasCameraTags: boolean;
  /** Whether its colors may lie outside sRGB. */
  hasColorProfile: boolean;
}

/** Describe a still JPEG or HEIC file from its first bytes. Return null for other files, and for marked screenshots. */
export function readPhotoHeader(header: Uint8Array, filename: string): PhotoHeader | null {
  const text = new TextDecoder("latin1").decode(header);
  const isHeic = /^.{4}ftyp(hei[cx]|mif1.{4,16}hei[cx])/s.test(text);
  if (!isHeic && !text.startsWith("\xff\xd8\xff")) return null;
  // Android says so in the name, and iOS in the metadata.
  if (/screen[ _-]?shot/i.test(filename + text)) return null;
  const exifAt = ["Exif\0\0II", "Exif\0\0MM"].map((mark) => text.indexOf(mark)).find((at) => at >= 0);
  return {
    hasCameraTags: exifAt !== undefined && hasCameraTags(new DataView(header.slice(exifAt + 6).buffer)),
    hasColorProfile: isHeic || text.includes("ICC_PROFILE"),
  };
}

/** Return the tags of an Exif block's first directory, each with the first 16 bits of its value. */
function readExifTags(tiff: DataView): Map<number, number> {
  const tags = new Map<number, number>();
  try {
    const isLittleEndian = tiff.getUint8(0) === 0x49;
    const directory = tiff.getUint32(4, isLittleEndian);
    for (let index = 0; index < tiff.getUint16(directory, isLittleEndian); index += 1) {
      const entry = directory + 2 + 12 * index;
      const isWhole = entry + 10 <= tiff.byteLength;
      tags.set(tiff.getUint16(entry, isLittleEndian), isWhole ? tiff.getUint16(entry + 8, isLittleEndian) : 0);
    }
  } catch {
    // The directory is cut short.
  }
  return tags;
}

/** Return Exif's number for a rotation or mirroring. An upright image has 1. */
export const readOrientation = (tiff: DataView): number => readExifTags(tiff).get(ORIENTATION_TAG) ?? 1;

function hasCameraTags(tiff: DataView): boolean {
  return readOrientation(tiff) > 1 || [...readExifTags(tiff).keys()].some((tag) => CAMERA_TAGS.has(tag));
}

/** Return whether an image comes from a camera, and has more pixels than a screen needs. */
export function isLargePhoto(header: PhotoHeader, { width, height }: Size): boolean {
  if (header.hasCameraTags) return width * height > SCREEN_PIXELS;
  // Photo pickers may remove the tags.
  const shortSide = Math.min(width, height);
  return shortSide > MAX_SCREEN_SIDE && Math.abs(Math.max(width, height) / shortSide - 4 / 3) < 0.02;
}

/** Return the size that suits a screen, times `factor`. */
export function screenSize({ width, height }: Size, factor = 1): Size {
  const wanted = Math.max(Math.sqrt(SCREEN_PIXELS / (width * height)), MIN_SHORT_SIDE / Math.min(width, height));
  const scale = factor * Math.min(1, wanted, MAX_LONG_SIDE / Math.max(width, height));
  return { width: Math.round(width * scale), height: Math.round(height * scale) };
}
