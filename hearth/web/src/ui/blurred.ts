// The blurred preview of a picture, as an address that CSS can show.
import { blurOf } from "../core/messages/media/thumbhash.ts";

const made = new Map<string, string | undefined>();
/** Maximum previews in memory. */
const MOST = 500;

/** Return the address of a preview; undefined without one. `hash` is a ThumbHash in base64. */
export function blurred(hash: string | undefined): string | undefined {
  if (!hash) return undefined;
  if (made.size >= MOST) made.clear();
  if (!made.has(hash)) made.set(hash, drawn(hash));
  return made.get(hash);
}

function drawn(hash: string): string | undefined {
  try {
    const blur = blurOf(Uint8Array.from(atob(hash), (char) => char.charCodeAt(0)));
    if (!blur) return undefined;
    const canvas = document.createElement("canvas");
    canvas.width = blur.width;
    canvas.height = blur.height;
    canvas.getContext("2d")?.putImageData(new ImageData(blur.pixels, blur.width, blur.height), 0, 0);
    return canvas.toDataURL();
  } catch {
    // Not base64.
    return undefined;
  }
}
