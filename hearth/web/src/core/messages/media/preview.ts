// Chooses the copy of an image that suits the size at which it is shown.
import { hereUrl } from "../../api/cdn.ts";

export interface Size {
  width: number;
  height: number;
}

/** An attachment, or an image of an embed or a component. */
export interface ImageSource {
  url: string;
  proxy_url?: string;
  width?: number | null;
  height?: number | null;
  content_type?: string | null;
  /** File size in bytes. */
  size?: number;
  flags?: number;
}

export interface PreviewOptions {
  /** The image fills the box and is cropped, as with `object-fit: cover`. */
  cover?: boolean;
  /** Show only the first frame of an animation. */
  still?: boolean;
  /** Lift the server's limit on the bytes of a preview. */
  fullQuality?: boolean;
  pixelRatio?: number;
}

export const IS_ANIMATED = 1 << 5;
const MIN_SIDE = 128;
const MAX_SIDE = 4096;
/** A third device pixel doubles the download for a difference that is hard to see in a photo. */
const MAX_PIXEL_RATIO = 2;
/** A copy may be stretched this much before the next size, with four times the pixels, is loaded. */
const MAX_STRETCH = 1.1;
/** Files up to these sizes gain too little from being encoded again. */
const SMALL_IMAGE_BYTES = 100_000;
const SMALL_ANIMATION_BYTES = 2_000_000;

export function isAnimated(image: ImageSource): boolean {
  return Boolean((image.flags ?? 0) & IS_ANIMATED);
}

/** Return whether every browser decodes this content type. */
export function isWebImage(contentType: string | null | undefined): boolean {
  return /^image\/(png|jpeg|gif|webp)$/.test(contentType ?? "");
}

/** Return the longest side to request. Powers of two let different screens share the server's copies. */
function previewSide(image: ImageSource, box: Size, options: PreviewOptions): number {
  const { width, height } = image;
  const ratio = Math.min(options.pixelRatio ?? globalThis.devicePixelRatio ?? 1, MAX_PIXEL_RATIO);
  let side = Math.max(box.width, box.height) * ratio;
  if (width && height) {
    const scale = (options.cover ? Math.max : Math.min)(box.width / width, box.height / height);
    side = Math.max(width, height) * Math.min(scale * ratio, MAX_STRETCH);
  }
  return Math.min(MAX_SIDE, Math.max(MIN_SIDE, 2 ** Math.ceil(Math.log2(side / MAX_STRETCH))));
}

/** Return the URL that shows an image in a box of CSS pixels. URLs that the server cannot resize stay as they are. */
export function previewUrl(image: ImageSource, box: Size, options: PreviewOptions = {}): string {
  const url = hereUrl(image.proxy_url ?? image.url);
  if (!/^\/(cdn|media)\/attachments\/.*\?/.test(url)) return url;

  const animated = isAnimated(image);
  const side = previewSide(image, box, animated ? { ...options, pixelRatio: 1 } : options);
  const bytes = image.size ?? Infinity;
  const isSmall = animated
    ? !options.still && bytes <= SMALL_ANIMATION_BYTES
    : bytes <= SMALL_IMAGE_BYTES && Math.max(image.width ?? Infinity, image.height ?? Infinity) <= 2 * side;
  if (isSmall && isWebImage(image.content_type)) return url;

  // A pasted link may already ask for a size.
  const original = url.replace(/&(width|height|format|animated|quality|download)=[^&]*/g, "");
  const quality = options.fullQuality ? "" : "&quality=preview";
  return `${original}&width=${side}&format=webp&animated=${!options.still}${quality}`;
}
