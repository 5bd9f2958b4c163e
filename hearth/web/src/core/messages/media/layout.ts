// Lays out the images of a message: one at its own shape, several as a mosaic.
import { fit } from "./files.ts";
import { type ImageSource, previewUrl, type Size } from "./preview.ts";

export const MAX_SIZE: Size = { width: 520, height: 320 };
/** Long screenshots and panoramas are cropped, because they would shrink to a line. */
const MIN_SIZE: Size = { width: 120, height: 64 };

/** Return how many images share the row of one image. From five on, rows have three, and the first takes the remainder. */
export function rowLength(index: number, count: number): number {
  if (count === 3) return index === 0 ? 1 : 2;
  if (count === 4) return 2;
  return index < count % 3 ? count % 3 : 3;
}

/** Return the box that an image covers, in CSS pixels. Narrow screens scale it down. */
export function tileSize(image: Size, index: number, count: number): Size {
  if (count > 1) {
    const columns = rowLength(index, count);
    const isLow = columns === 2 && (count === 3 || count === 4);
    return { width: MAX_SIZE.width / columns, height: MAX_SIZE.width / (isLow ? 3 : Math.max(columns, 2)) };
  }
  const fitted = fit(image.width, image.height, MAX_SIZE);
  return {
    width: Math.max(fitted.width, Math.min(image.width, MIN_SIZE.width)),
    height: Math.max(fitted.height, Math.min(image.height, MIN_SIZE.height)),
  };
}

/** Return the URL of an image in its message. The offline cache uses it too, so that nothing loads twice. */
export function tileUrl(image: ImageSource & Size, index: number, count: number, still = false): string {
  return previewUrl(image, tileSize(image, index, count), { cover: true, still });
}
