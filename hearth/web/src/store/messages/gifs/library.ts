// The user's favorite and recent GIFs.
import { createSignal } from "solid-js";
import { createStore, reconcile } from "solid-js/store";
import type { Gif, GifLibrary } from "../../../core/messages/gifs/gif.ts";
import { isSameGif } from "../../../core/messages/gifs/collect.ts";
import { addStore } from "../../index.ts";

const [library, setLibrary] = createStore<GifLibrary>({ favorites: [], recent: [], provider: null });
/** Increases whenever the server's library may differ from this one. */
const [libraryVersion, setVersion] = createSignal(0);
export { library, libraryVersion };

export function replaceLibrary(next: GifLibrary): void {
  setLibrary(reconcile(next, { key: "key" }));
}

export function favoriteKey(gif: Gif): string | undefined {
  return library.favorites.find((favorite) => isSameGif(favorite, gif))?.key;
}

const invalidate = () => setVersion((version) => version + 1);
addStore({ reducers: { READY: invalidate, SERVER_CONFIG_UPDATE: invalidate, USER_GIFS_UPDATE: invalidate } });
