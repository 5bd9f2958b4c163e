// The blurred preview of a picture, as an address that CSS can show.
import { thumbHashToDataURL } from "thumbhash";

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
    return thumbHashToDataURL(Uint8Array.from(atob(hash), (char) => char.charCodeAt(0)));
  } catch {
    // Not base64.
    return undefined;
  }
}
