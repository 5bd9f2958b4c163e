// Keeps pictures in the browser, for days without a server. The service worker answers with them.
import { loadPicture } from "../../../api/picture.ts";
import { hereUrl } from "../../../core/api/cdn.ts";
import { ROOM } from "../../../core/shell/room.ts";
import { PICTURES } from "../../../store/shell/kept.ts";

/** Larger pictures are not kept. */
const LARGEST_BYTES = 2 * 1024 * 1024;
const SIZE = "X-Size";

/** Sizes of pictures in bytes, as far as this page knows them. Infinity: it cannot be kept. */
const sizes = new Map<string, number>();

/**
 * Keep these pictures, the most important first, as long as there is room. If the list is complete, all others are deleted.
 *
 * `still` returns false once the person has logged out.
 */
export async function keepPictures(wanted: string[], still: () => boolean, isComplete = true): Promise<void> {
  // Without a secure connection, browsers keep nothing.
  if (!("caches" in globalThis)) return;
  const cache = await caches.open(PICTURES);
  const had = new Set((await cache.keys()).map((one) => hereUrl(one.url)));
  const stay = new Set<string>();
  let room = ROOM.pictures;
  // People who save data keep only what they have.
  let away = (navigator as { connection?: { saveData?: boolean } }).connection?.saveData ?? false;
  for (const url of new Set(wanted)) {
    if (!still()) break;
    // The embed of a pasted attachment link has no signature, so the server would reject it.
    if (/^\/(media|cdn)\/attachments\/[^?]*$/.test(url)) continue;
    if (had.has(url)) sizes.set(url, sizes.get(url) ?? (Number((await cache.match(url))?.headers.get(SIZE)) || Infinity));
    else if (!away && (sizes.get(url) ?? 0) <= room) away = !(await add(cache, url));
    const size = sizes.get(url) ?? Infinity;
    if (size === Infinity) continue;
    if (size > room) break;
    room -= size;
    stay.add(url);
  }
  if (isComplete) for (const one of await cache.keys()) if (!stay.has(hereUrl(one.url))) await cache.delete(one);
  if (!still()) await caches.delete(PICTURES);
}

/** The signature of a file changes each hour, its content never. */
const unsigned = (url: string) => hereUrl(url).replace(/\b(ex|is|hm)=\w+/g, "");

/** Put a picture into the cache. Return false if the server has no time for it, or the device is full. */
async function add(cache: Cache, url: string): Promise<boolean> {
  const same = (await cache.keys(url, { ignoreSearch: true })).find((key) => unsigned(key.url) === unsigned(url));
  const old = same && (await cache.match(hereUrl(same.url)));
  if (old) {
    sizes.set(url, Number(old.headers.get(SIZE)));
    await cache.put(url, old);
    return true;
  }
  try {
    // The server itself sends previews, also if their originals come from a bucket.
    const isOriginal = /^\/(media|cdn)\/attachments\//.test(url) && !url.includes("&width=");
    const body = await loadPicture(isOriginal ? `${url}&quality=preview` : url, LARGEST_BYTES);
    sizes.set(url, body?.size ?? Infinity);
    if (body) await cache.put(url, new Response(body, { headers: { "Content-Type": body.type, [SIZE]: String(body.size) } }));
    return true;
  } catch {
    return false;
  }
}
