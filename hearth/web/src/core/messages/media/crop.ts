// The geometry of the crop dialog.
import type { Size } from "./preview.ts";

export interface Point {
  x: number;
  y: number;
}

/** A rectangle in fractions of the image's width and height. */
export type Crop = Point & Size;

export const MAX_ZOOM = 5;
export const WHOLE_IMAGE: Crop = { x: 0, y: 0, width: 1, height: 1 };
const CENTER: Point = { x: 0.5, y: 0.5 };

const clamp = (value: number, min: number, max: number) => Math.min(max, Math.max(min, value));

/** Return the largest centered crop whose width divided by its height is `aspect`. */
export function initialCrop(image: Size, aspect: number): Crop {
  const width = Math.min(1, (image.height * aspect) / image.width);
  const height = Math.min(1, image.width / aspect / image.height);
  return { x: (1 - width) / 2, y: (1 - height) / 2, width, height };
}

export function zoomOf(crop: Crop): number {
  return 1 / Math.max(crop.width, crop.height);
}

/** Move the image under the frame, by fractions of the frame. The frame never leaves the image. */
export function pan(crop: Crop, by: Point): Crop {
  return {
    ...crop,
    x: clamp(crop.x - by.x * crop.width, 0, 1 - crop.width),
    y: clamp(crop.y - by.y * crop.height, 0, 1 - crop.height),
  };
}

/** Zoom by a factor. The `anchor`, in fractions of the frame, keeps showing the same spot. */
export function zoom(crop: Crop, factor: number, anchor = CENTER): Crop {
  const scale = clamp(zoomOf(crop) * factor, 1, MAX_ZOOM) / zoomOf(crop);
  const resized = { ...crop, width: Math.min(1, crop.width / scale), height: Math.min(1, crop.height / scale) };
  return pan(resized, { x: anchor.x * (1 - scale), y: anchor.y * (1 - scale) });
}
