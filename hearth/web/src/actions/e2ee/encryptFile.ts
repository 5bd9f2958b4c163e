// Prepares a file for an encrypted conversation. It does the server's part too: limits, metadata and previews.
import { rgbaToThumbHash } from "thumbhash";
import { refusalOf } from "../../api/client.ts";
import { type AgeFile, inlineType, isAllowedType, type SealedFile } from "../../core/e2ee/files.ts";
import { hasMetadata, isRarePhoto, withoutVideoTags } from "../../core/e2ee/metadata.ts";
import { fit } from "../../core/messages/media/files.ts";
import { sniffImage } from "../../core/messages/media/formats.ts";
import { media } from "../../i18n/media.ts";
import { serverConfig } from "../../store/shell/serverConfig.ts";
import { canReadCanvas, encode, enqueue, readHeader, withImage } from "../messages/media/photos.ts";
import { uprightWebp } from "../messages/media/webp.ts";
import { encryptInWorker } from "./fileThread.ts";

const FILE_TOO_LARGE = 50045;
const HEADER_BYTES = 1 << 16;
const PREVIEW_BOX = { width: 800, height: 800 };
const HASH_BOX = { width: 64, height: 64 };
/** iOS has no larger canvas. */
const SAFE_BOX = { width: 4096, height: 4096 };

interface Prepared {
  file: File;
  preview?: Blob;
  details?: Pick<SealedFile, "width" | "height" | "placeholder">;
}

function thumbHashOf(image: HTMLImageElement): string {
  const { width, height } = fit(image.width, image.height, HASH_BOX);
  const context = new OffscreenCanvas(width, height).getContext("2d");
  context?.drawImage(image, 0, 0, width, height);
  const pixels = context?.getImageData(0, 0, width, height).data ?? [];
  return btoa(String.fromCharCode(...rgbaToThumbHash(width, height, pixels)));
}

/** Draw an image again, upright. A canvas takes nothing but the pixels. */
async function redraw(file: File, type: string): Promise<File | undefined> {
  const colorSpace = (await readHeader(file))?.hasColorProfile ? "display-p3" : "srgb";
  const blob = await withImage(await uprightWebp(file), async (image) => {
    const { width, height } = image;
    const whole = await encode(image, { width, height }, colorSpace, 0.92, type).catch(() => null);
    return whole ?? encode(image, fit(width, height, SAFE_BOX), colorSpace, 0.92, type);
  });
  if (!blob) return undefined;
  const extension = blob.type.replace("image/", ".").replace("jpeg", "jpg");
  const name = blob.type === file.type ? file.name : file.name.replace(/\.\w+$/, "") + extension;
  return new File([blob], name, { type: blob.type });
}

function describeImage(file: File): Promise<Prepared> {
  return withImage(file, async (image) => {
    const { width, height } = image;
    const type = file.type === "image/jpeg" ? file.type : "image/webp";
    const preview = await encode(image, fit(width, height, PREVIEW_BOX), "srgb", 0.75, type);
    return { file, preview: preview ?? undefined, details: { width, height, placeholder: thumbHashOf(image) } };
  });
}

async function prepare(file: File, isRedrawn: boolean): Promise<Prepared> {
  const format = sniffImage(new Uint8Array(await file.slice(0, HEADER_BYTES).arrayBuffer()));
  if (format.type === "unknown" && !(await isRarePhoto(file))) return { file: await withoutVideoTags(file) };

  const isClean = isRedrawn || (format.animated && !(await hasMetadata(file)));
  const prepared = await enqueue("scaling", async () => {
    if (!canReadCanvas()) return undefined;
    const isOpaque = (await readHeader(file)) !== null || file.type === "image/jpeg";
    const type = isOpaque ? "image/jpeg" : format.type === "other" ? "image/webp" : "image/png";
    const clean = isClean ? file : await redraw(file, type);
    return clean && describeImage(clean);
  });
  if (!prepared && !isClean) throw new Error(media.keepsLocation);
  return prepared ?? { file };
}

async function encryptPart(blob: Blob): Promise<[AgeFile, Blob]> {
  const { ciphertext, key } = await encryptInWorker(blob);
  const digits = [...crypto.getRandomValues(new Uint8Array(12))].map((byte) => byte.toString(16).padStart(2, "0"));
  return [{ name: `${digits.join("")}.age`, ...key }, ciphertext];
}

interface Encrypted {
  entry: SealedFile;
  /** The original's age file, and from `previewAt` on the preview's. */
  ciphertext: File;
  previewAt: number;
  thumbnail?: Blob;
}

/** Encrypt a file and its preview. `isRedrawn` says that a canvas has made it. Errors have a message for the user. */
export async function encryptFile(chosen: File, isRedrawn: boolean): Promise<Encrypted> {
  const limits = serverConfig().files;
  if (limits && !isAllowedType(chosen, limits)) throw new Error(media.typeRefused);
  if (limits && chosen.size > limits.max_bytes) throw refusalOf(400, { code: FILE_TOO_LARGE });
  const { file, preview: thumbnail, details } = await prepare(chosen, isRedrawn);
  const [original, originalBytes] = await encryptPart(file);
  // A small image is its own preview.
  const [preview, previewBytes = ""] = thumbnail && thumbnail.size < file.size / 2 ? await encryptPart(thumbnail) : [];
  const entry = { name: file.name || "file", type: inlineType(file.type), size: file.size, ...details, original, preview };
  return { entry, ciphertext: new File([originalBytes, previewBytes], ""), previewAt: originalBytes.size, thumbnail };
}
