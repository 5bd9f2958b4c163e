// Makes smaller copies of attached images: camera photos to send, and thumbnails for the tray.
import { isLargePhoto, type PhotoHeader, readPhotoHeader, screenSize } from "../../../core/messages/media/photos.ts";
import type { Size } from "../../../core/messages/media/preview.ts";
import { changeUpload, uploads } from "../../../store/messages/uploads.ts";
import { shrinkImage } from "./images.ts";
import { isMobile } from "./transfer.ts";

const THUMBNAIL_LIMITS = { longestPx: 360, maxBytes: 1 << 20, still: true };
const HEADER_BYTES = 256 << 10;

/** The first of these that reaches `TARGET_SHARE` of the original's bytes is sent. */
const ENCODINGS = [
  { factor: 1, quality: 0.8 },
  { factor: 1, quality: 0.65 },
  { factor: 0.78, quality: 0.65 },
  { factor: 0.625, quality: 0.6 },
];
const TARGET_SHARE = 0.35;
/** A smaller saving isn't worth the loss of quality. */
const MAX_SHARE = 0.7;

type Queue = "scaling" | "thumbnails";

/** A thumbnail is quick to make from a scaled copy, so it doesn't wait for the other photos. */
const queues: Record<Queue, Promise<unknown>> = { scaling: Promise.resolve(), thumbnails: Promise.resolve() };

/** Decode one photo at a time, because ten at once exhaust a phone's memory. A failure returns nothing. */
export function enqueue<T>(queue: Queue, work: () => Promise<T>): Promise<T | undefined> {
  const result = queues[queue].then(work).catch(() => undefined);
  queues[queue] = result;
  return result;
}

/** Use a file as an element, which applies the orientation and the color profile. Only drawing it decodes its pixels. */
export async function withImage<T>(file: Blob, use: (image: HTMLImageElement) => T | Promise<T>): Promise<T> {
  const image = new Image();
  const url = URL.createObjectURL(file);
  try {
    await new Promise((resolve, reject) => {
      image.onload = resolve;
      image.onerror = reject;
      image.src = url;
    });
    return await use(image);
  } finally {
    image.removeAttribute("src");
    URL.revokeObjectURL(url);
  }
}

export async function readHeader(file: File): Promise<PhotoHeader | null> {
  return readPhotoHeader(new Uint8Array(await file.slice(0, HEADER_BYTES).arrayBuffer()), file.name);
}

/** Return whether a file is a large camera photo that this browser can open and draw. */
export async function isScalable(file: File): Promise<boolean> {
  try {
    const header = await readHeader(file);
    return header !== null && canReadCanvas() && (await withImage(file, (image) => isLargePhoto(header, image)));
  } catch {
    return false;
  }
}

/** Browsers that resist fingerprinting export a blank or striped canvas. Faint noise does no harm. */
export function canReadCanvas(): boolean {
  const color = [40, 120, 200, 255];
  const context = document.createElement("canvas").getContext("2d");
  if (!context) return false;
  context.fillStyle = `rgb(${color.slice(0, 3).join()})`;
  context.fillRect(0, 0, 4, 4);
  return context.getImageData(0, 0, 4, 4).data.every((value, index) => Math.abs(value - (color[index % 4] ?? 0)) < 8);
}

/** Return a photo at a size that suits a screen, or nothing if the original is the better choice. */
export function scalePhoto(file: File, signal: AbortSignal): Promise<File | undefined> {
  return enqueue("scaling", async () => {
    const colorSpace = (await readHeader(file))?.hasColorProfile ? "display-p3" : "srgb";
    return withImage(file, async (image) => {
      let scaled: Blob | null = null;
      for (const { factor, quality } of ENCODINGS) {
        signal.throwIfAborted();
        scaled = await encode(image, screenSize(image, factor), colorSpace, quality);
        if (!scaled || scaled.size <= file.size * TARGET_SHARE) break;
      }
      if (!scaled || scaled.size > file.size * MAX_SHARE) return undefined;
      return new File([scaled], file.name.replace(/\.hei[cf]$/i, ".jpg"), { type: scaled.type });
    });
  });
}

export async function encode(
  image: HTMLImageElement,
  size: Size,
  colorSpace: PredefinedColorSpace,
  quality: number,
  type = "image/jpeg",
): Promise<Blob | null> {
  const canvas = Object.assign(document.createElement("canvas"), size);
  try {
    // A canvas in main memory has no limit on texture sizes, and outlasts a switch to another app.
    const context = canvas.getContext("2d", { colorSpace, willReadFrequently: true });
    if (!context) return null;
    context.imageSmoothingQuality = "high";
    context.drawImage(image, 0, 0, size.width, size.height);
    // Without enough memory, or past the end of a damaged file, browsers draw nothing and report no error.
    const isDrawn = (x: number, y: number) => (context.getImageData(x, y, 1, 1).data[3] ?? 0) > 127;
    const isCheckable = type === "image/jpeg" && Math.min(size.width, size.height) > 1;
    if (isCheckable && !(isDrawn(1, 1) && isDrawn(size.width - 2, size.height - 2))) return null;
    return await new Promise((resolve) => canvas.toBlob(resolve, type, quality));
  } finally {
    // iOS limits the memory of all canvases together, and collects unused ones late.
    canvas.width = 0;
  }
}

/** Give an upload its thumbnail. A file that cannot be decoded keeps its icon, and is sent all the same. */
export function addThumbnail(key: string, file: File): void {
  const isWanted = () => uploads.some((upload) => upload.key === key && !upload.nonce && !upload.preview);
  void enqueue("thumbnails", async () => {
    if (!isWanted()) return;
    // Fail here if only the server could convert it, because a phone would then upload the file twice.
    if (isMobile()) await withImage(file, () => {});
    const thumbnail = await shrinkImage(file, THUMBNAIL_LIMITS);
    if (isWanted()) changeUpload(key, { preview: URL.createObjectURL(thumbnail) });
  });
}
