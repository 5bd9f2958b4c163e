// The decrypted files that the page is using. Views share them, and each is released with its last view or playback.
import { type Accessor, createEffect, createRoot, createSignal, on, onCleanup } from "solid-js";
import { decryptFile } from "../../actions/e2ee/decryptFile.ts";
import { reasonOf } from "../../core/api/refusal.ts";
import type { FilePart, OpenedFile } from "../../core/e2ee/files.ts";
import { playback, sourceOf } from "../messages/playback/playback.ts";

type State = { url?: string; progress?: number; error?: string };

export interface Decrypted {
  /** Empty until the first `load`. */
  state: Accessor<State>;
  /** Start the download, or repeat a failed one. */
  load: () => Promise<Blob>;
}

interface Shared extends Decrypted {
  views: number;
  source: string;
  release: () => void;
}

const shared = new Map<string, Shared>();

function create(file: OpenedFile, part: FilePart): Shared {
  const [state, setState] = createSignal<State>({});
  const abort = new AbortController();
  let loading: Promise<Blob> | undefined;
  async function run(): Promise<Blob> {
    setState({ progress: 0 });
    const blob = await decryptFile(file, part, abort.signal, (progress) => setState({ progress }));
    abort.signal.throwIfAborted();
    const url = URL.createObjectURL(blob);
    abort.signal.addEventListener("abort", () => URL.revokeObjectURL(url));
    setState({ url });
    return blob;
  }
  function load(): Promise<Blob> {
    loading ??= run();
    // Views show the error from the state, and needn't catch it.
    loading.catch((error: unknown) => {
      loading = undefined;
      setState({ error: reasonOf(error) });
    });
    return loading;
  }
  return { state, load, views: 0, source: sourceOf(file.stored[part]?.url ?? ""), release: () => abort.abort() };
}

function releaseUnused(): void {
  for (const [key, file] of shared) {
    if (file.views || file.source === playback()?.source) continue;
    file.release();
    shared.delete(key);
  }
}
createRoot(() => createEffect(on(playback, releaseUnused)));

/** Use a file for as long as the caller exists. */
export function useDecrypted(file: OpenedFile, part: FilePart): Decrypted {
  const key = JSON.stringify([file.stored[part]?.id, file.entry[part], file.entry.type]);
  const used = shared.get(key) ?? create(file, part);
  shared.set(key, used);
  used.views += 1;
  onCleanup(() => {
    used.views -= 1;
    // The view that replaces this one may need the same file.
    queueMicrotask(releaseUnused);
  });
  return used;
}

/** Return a file's content, even if its view goes meanwhile. */
export const readDecrypted = (file: OpenedFile): Promise<Blob> =>
  createRoot((dispose) => useDecrypted(file, "original").load().finally(dispose));
