// Loads and changes the user's favorite and recent GIFs. Changes come back as gateway events.
import { request } from "../../../api/client.ts";
import type { Gif, GifLibrary } from "../../../core/messages/gifs/gif.ts";
import { addCodeWords } from "../../../core/api/refusals.ts";
import type { Id } from "../../../core/api/types.ts";
import { gifPicker } from "../../../i18n/gifPicker.ts";
import { favoriteKey, libraryVersion, replaceLibrary } from "../../../store/messages/gifs/library.ts";
import type { Written } from "../send.ts";

addCodeWords(gifPicker.errors);

const PATH = "/users/@me/gifs";

let requestedVersion = -1;
let lastStarted = 0;
let lastApplied = 0;

/** Fetch the library, which also renews its signed URLs. */
export async function loadLibrary(): Promise<void> {
  requestedVersion = libraryVersion();
  const sequence = ++lastStarted;
  const library = await request<GifLibrary>("GET", PATH);
  if (sequence < lastApplied) return;
  lastApplied = sequence;
  replaceLibrary(library);
}

/** Fetch the library if it is outdated. Run this in an effect to keep it current. */
export function syncLibrary(): void {
  if (requestedVersion !== libraryVersion()) loadLibrary().catch(() => (requestedVersion = -1));
}

export async function toggleFavorite(gif: Gif): Promise<void> {
  const key = favoriteKey(gif);
  if (key) await request("DELETE", `${PATH}/favorites/${key}`);
  else await request("POST", `${PATH}/favorites`, { body: gif });
}

export async function clearRecent(): Promise<void> {
  await request("DELETE", `${PATH}/recent`);
}

/** Return the message that posts a GIF, and add the GIF to the recent ones. */
export async function prepareGifMessage(channelId: Id, gif: Gif): Promise<Written> {
  // The message must not wait for this list, nor fail with it.
  request("POST", `${PATH}/recent`, { body: gif }).catch(() => undefined);
  if (gif.url) return { content: gif.url };
  const path = `/channels/${channelId}/gif-uploads`;
  const upload = await request<{ filename: string; upload_filename: string }>("POST", path, { body: { src: gif.src } });
  return { files: [{ filename: upload.filename, uploaded: upload.upload_filename }] };
}
