// Texts of the image picker and its crop dialog.
import { texts } from "./index.ts";

export const imageEditor = texts("imageEditor", {
  title: "Edit image",
  area: "Crop area",
  hint: "Drag or use the arrow keys to reposition.",
  touchHint: "Drag to reposition. Pinch to zoom.",
  zoom: "Zoom",
  reset: "Reset",
  apply: "Apply",
  remove: "Remove",
  unsupported: "This file isn't a supported image. Use PNG, JPEG, GIF, WebP, AVIF, or HEIC.",
  damaged: "This image is damaged or incomplete. Choose another one.",
  tooManyPixels: "This image has too many pixels or frames. Choose a smaller one.",
  tooManyBytes: "This image is too large. Choose one under {size}.",
});
