// Choosing a picture, and what can be wrong with it.
import { texts } from "./index.ts";

export const pictures = texts("pictures", {
  remove: "Remove",
  unknown: "Your browser can't open this image. Try PNG, JPEG, WebP or GIF.",
  unreadable: "Your browser can't read this file.",
  animatedSize: "This animated image is too large. The limit is {size} KB.",
  animatedSide: "This animated image is too large. The limit is {size} KB and {side} pixels per side.",
  size: "This image is too large. The limit is {size} KB.",
});
