// Applies the Exif orientation of a WebP file, as the server does. Browsers disagree on whether it counts.
import { readOrientation } from "../../../core/messages/media/photos.ts";

const FIRST_CHUNK = 12;
const CHUNK_HEADER_BYTES = 8;
const FLAGS_OFFSET = 20;
const HAS_EXIF = 0x08;
const EXIF_PREFIX = "Exif\0\0";

/** The canvas matrix of each orientation. */
const MATRICES: Record<number, [number, number, number, number]> = {
  2: [-1, 0, 0, 1],
  3: [-1, 0, 0, -1],
  4: [1, 0, 0, -1],
  5: [0, 1, 1, 0],
  6: [0, 1, -1, 0],
  7: [0, -1, -1, 0],
  8: [0, -1, 1, 0],
};

const textAt = (bytes: Uint8Array, start: number, length: number) =>
  String.fromCharCode(...bytes.subarray(start, start + length));

/** Return a file's orientation, and overwrite its Exif data so that no browser applies it a second time. */
function takeOrientation(bytes: Uint8Array): number {
  const view = new DataView(bytes.buffer);
  let chunk = FIRST_CHUNK;
  while (chunk + CHUNK_HEADER_BYTES < bytes.length) {
    const start = chunk + CHUNK_HEADER_BYTES;
    const size = view.getUint32(chunk + 4, true);
    if (textAt(bytes, chunk, 4) === "EXIF") {
      const prefixLength = textAt(bytes, start, EXIF_PREFIX.length) === EXIF_PREFIX ? EXIF_PREFIX.length : 0;
      const orientation = readOrientation(new DataView(bytes.buffer, start + prefixLength));
      bytes.fill(0, start, start + size);
      return orientation;
    }
    chunk = start + size + (size % 2);
  }
  return 1;
}

/** Return an upright copy of a rotated or mirrored WebP image. Any other file comes back as it is. */
export async function uprightWebp(file: Blob): Promise<Blob> {
  const header = new Uint8Array(await file.slice(0, FLAGS_OFFSET + 1).arrayBuffer());
  if (textAt(header, 8, 8) !== "WEBPVP8X" || !((header[FLAGS_OFFSET] ?? 0) & HAS_EXIF)) return file;
  const bytes = new Uint8Array(await file.arrayBuffer());
  const matrix = MATRICES[takeOrientation(bytes)];
  if (!matrix) return file;
  const bitmap = await createImageBitmap(new Blob([bytes]));
  const { width, height } = bitmap;
  const isSideways = matrix[0] === 0;
  const canvas = isSideways ? new OffscreenCanvas(height, width) : new OffscreenCanvas(width, height);
  const context = canvas.getContext("2d");
  context?.setTransform(...matrix, canvas.width / 2, canvas.height / 2);
  context?.drawImage(bitmap, -width / 2, -height / 2);
  bitmap.close();
  return canvas.convertToBlob();
}
