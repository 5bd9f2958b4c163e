// Opens, crops and shrinks the images that people choose. The server helps with HEIC photos and animations.
import { request } from "../../../api/client.ts";
import { bytes } from "../../../core/time/duration.ts";
import { fit } from "../../../core/messages/media/files.ts";
import { type Crop, WHOLE_IMAGE } from "../../../core/messages/media/crop.ts";
import { type ImageFormat, sniffImage } from "../../../core/messages/media/formats.ts";
import type { Size } from "../../../core/messages/media/preview.ts";
import { addFieldWords } from "../../../core/api/refusals.ts";
import { imageEditor as text } from "../../../i18n/imageEditor.ts";
import { media } from "../../../i18n/media.ts";
import { uprightWebp } from "./webp.ts";

const HEADER_BYTES = 1 << 16;
const MAX_CONVERT_BYTES = 16 << 20;
const CONVERT_TIMEOUT_MS = 180_000;
/** A converted photo keeps enough pixels for zooming in. */
const EDITING_SIDE = 2560;

export interface OpenImage extends ImageFormat, Size {
  file: Blob;
  element: HTMLImageElement;
}

export interface ImageLimits {
  longestPx: number;
  maxBytes: number;
  /** Produce PNG or GIF, the only formats of stickers. */
  sticker?: boolean;
  /** Keep only the first frame of an animation. */
  still?: boolean;
}

export function toDataUri(file: Blob): Promise<string> {
  return new Promise((resolve, reject) => {
    const reader = new FileReader();
    reader.onload = () => resolve(reader.result as string);
    reader.onerror = () => reject(new Error(media.unreadable));
    reader.readAsDataURL(file);
  });
}

async function convert(
  file: Blob,
  options: { size: number; format: "webp" | "gif"; max_bytes?: number; crop?: Crop },
): Promise<Blob> {
  if (file.size > MAX_CONVERT_BYTES) throw new Error(text.tooManyBytes({ size: bytes(MAX_CONVERT_BYTES) }));
  addFieldWords({ IMAGE_DAMAGED: text.damaged, IMAGE_TOO_LARGE: text.tooManyPixels });
  const body = { image: await toDataUri(file), ...options };
  const reply = await request<{ image: string }>("POST", "/images/convert", { body, timeoutMs: CONVERT_TIMEOUT_MS });
  const data = Uint8Array.from(atob(reply.image.split(",")[1] ?? ""), (char) => char.charCodeAt(0));
  return new Blob([data], { type: `image/${options.format}` });
}

/** Load a file into an element, which applies the Exif orientation. Return null if the browser cannot decode it. */
async function decode(file: Blob): Promise<HTMLImageElement | null> {
  const element = new Image();
  element.src = URL.createObjectURL(file);
  try {
    // An element accepts a file that is cut short, and shows the rest blank. A bitmap does not.
    (await createImageBitmap(file, { resizeWidth: 1, resizeHeight: 1 })).close();
    await element.decode();
    return element;
  } catch {
    URL.revokeObjectURL(element.src);
    return null;
  }
}

/** Open an image until `closeImage`. Errors have a message for the person. */
export async function openImage(file: Blob, longestPx = EDITING_SIDE): Promise<OpenImage> {
  const header = await file.slice(0, HEADER_BYTES).arrayBuffer().catch(() => null);
  if (!header) throw new Error(media.unreadable);
  const format = sniffImage(new Uint8Array(header));
  let element = await decode(format.animated ? file : await uprightWebp(file).catch(() => file));
  if (!element && format.type === "unknown") throw new Error(text.unsupported);
  element ??= await decode(await convert(file, { size: longestPx, format: "webp" }));
  if (!element) throw new Error(text.damaged);
  return { ...format, file, element, width: element.naturalWidth, height: element.naturalHeight };
}

export function closeImage(image: OpenImage): void {
  URL.revokeObjectURL(image.element.src);
}

async function draw(image: OpenImage, crop: Crop, limits: ImageLimits): Promise<Blob> {
  const box = { width: limits.longestPx, height: limits.longestPx };
  const size = fit(crop.width * image.width, crop.height * image.height, box);
  const canvas = Object.assign(document.createElement("canvas"), size);
  const context = canvas.getContext("2d");
  if (!context) throw new Error(text.tooManyPixels);
  const [width, height] = [size.width / crop.width, size.height / crop.height];
  context.imageSmoothingQuality = "high";
  context.drawImage(image.element, -crop.x * width, -crop.y * height, width, height);

  const encode = (type: string) => new Promise<Blob | null>((resolve) => canvas.toBlob(resolve, type, 0.92));
  let result = await encode(limits.sticker ? "image/png" : "image/webp");
  // Safari writes PNG instead of WebP, which is too large for a photo as a banner.
  if (result && result.size > limits.maxBytes && !limits.sticker) {
    const pixels = context.getImageData(0, 0, size.width, size.height).data;
    const isOpaque = pixels.every((value, index) => index % 4 < 3 || value === 255);
    if (isOpaque) result = await encode("image/jpeg");
  }
  if (!result) throw new Error(text.tooManyPixels);
  if (result.size <= limits.maxBytes) return result;
  return draw(image, crop, { ...limits, longestPx: Math.max(size.width, size.height) * 0.8 });
}

/** Return a part of an image within the limits. Transparency and animation stay. */
export async function exportImage(image: OpenImage, crop: Crop, limits: ImageLimits): Promise<Blob> {
  if (!image.animated || limits.still) return draw(image, crop, limits);
  const isWhole = crop.width === 1 && crop.height === 1;
  const fits = image.file.size <= limits.maxBytes && Math.max(image.width, image.height) <= limits.longestPx;
  if (isWhole && fits && (image.type === "gif" || image.type === "png")) return image.file;
  const format = limits.sticker ? "gif" : "webp";
  return convert(image.file, { size: limits.longestPx, format, max_bytes: limits.maxBytes, crop });
}

/** Return a whole image within the limits. Errors have a message for the person. */
export async function shrinkImage(file: Blob, limits: ImageLimits): Promise<Blob> {
  const image = await openImage(file, limits.longestPx);
  return exportImage(image, WHOLE_IMAGE, limits).finally(() => closeImage(image));
}
