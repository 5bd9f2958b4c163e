// Requests for attachments that an image or a player cannot make by itself.
import { linkTimeout, onLink } from "../core/api/link.ts";
import { sendRepeatable } from "./interruption.ts";
import { requireOwn } from "./proxy.ts";

const TIMEOUT_MS = 60_000;

export type FileStatus = "ok" | "gone" | "loadFailed" | "damaged" | "tooLarge";

/** Ask whether the server can deliver a file or its preview, without downloading it. */
export async function fileStatus(url: string): Promise<FileStatus> {
  if (url.startsWith("blob:")) return "ok";
  const send = async () =>
    requireOwn(await fetch(url, { method: "HEAD", redirect: "manual", signal: linkTimeout(TIMEOUT_MS) }), "HEAD");
  const response = await sendRepeatable(send).catch(() => null);
  if (!response?.ok) return response?.status === 404 ? "gone" : "loadFailed";
  const error = response.headers.get("X-Preview-Error");
  if (!error) return "ok";
  return error === "too large" ? "tooLarge" : "damaged";
}

/** Return the first bytes of an attachment. The download also stops there if a proxy ignores the range. */
export async function readStart(url: string, maxBytes: number): Promise<Uint8Array> {
  const headers = { Range: `bytes=0-${maxBytes - 1}` };
  const send = async () =>
    requireOwn(await fetch(`${url}&quality=preview`, { headers, redirect: "manual", signal: linkTimeout(TIMEOUT_MS) }));
  const response = await sendRepeatable(send);
  if (!response.ok || !response.body) throw new Error(String(response.status));
  const reader = response.body.getReader();
  const bytes = new Uint8Array(maxBytes);
  let length = 0;
  while (length < maxBytes) {
    const { value } = await reader.read();
    if (!value) break;
    bytes.set(value.subarray(0, maxBytes - length), length);
    length += value.length;
  }
  if (response.status !== 206) await reader.cancel();
  return bytes.subarray(0, length);
}

/** Return a whole attachment, or the reason why not. It's "altered" if it has more than `maxBytes`. */
export async function download(
  url: string,
  maxBytes: number,
  signal: AbortSignal,
  onProgress: (share: number) => void,
): Promise<Blob | "gone" | "loadFailed" | "altered"> {
  let loadedBytes = 0;
  const counter = new TransformStream<Uint8Array, Uint8Array>({
    transform(chunk, controller) {
      loadedBytes += chunk.length;
      if (loadedBytes > maxBytes) throw new RangeError();
      onProgress(loadedBytes / maxBytes);
      controller.enqueue(chunk);
    },
  });
  // A download on a dead connection would never end.
  const dead = new AbortController();
  const unsubscribe = onLink("dead", () => dead.abort());
  try {
    // With this quality, the server sends the bytes itself. The page may not read from a bucket.
    const init = { redirect: "manual", signal: AbortSignal.any([signal, dead.signal]) } as const;
    const response = await requireOwn(await fetch(`${url}&quality=preview`, init));
    if (!response.ok || !response.body) return response.status === 404 ? "gone" : "loadFailed";
    return await new Response(response.body.pipeThrough(counter)).blob();
  } catch {
    return loadedBytes > maxBytes ? "altered" : "loadFailed";
  } finally {
    unsubscribe();
  }
}
