// Downloads a file into memory, for the share sheet.
import { requireOwn } from "./proxy.ts";

/** iOS ends a page that uses too much memory, and WebKit copies a file to share it. */
const MAX_BYTES = 200_000_000;

/** Return the name that the server gives a file. */
function nameOf(response: Response, url: string): string {
  const header = response.headers.get("Content-Disposition") ?? "";
  const encoded = /filename\*=UTF-8''([^;]+)/.exec(header)?.[1];
  if (encoded) return decodeURIComponent(encoded);
  return /filename="([^"]+)/.exec(header)?.[1] ?? new URL(url, location.href).pathname.split("/").at(-1) ?? "";
}

/** Return the file at a URL. Throws if it's missing or too large. */
export async function loadFile(
  url: string,
  name: string,
  signal: AbortSignal,
  onProgress: (fraction: number) => void,
): Promise<File> {
  const response = await requireOwn(await fetch(url, { signal, priority: "low" }));
  if (!response.ok || !response.body) throw new Error(String(response.status));
  const totalBytes = Number(response.headers.get("Content-Length"));
  const reader = response.body.getReader();
  const parts: BlobPart[] = [];
  let loadedBytes = 0;
  while (Math.max(totalBytes, loadedBytes) <= MAX_BYTES) {
    const { value } = await reader.read();
    if (!value) return new File(parts, name || nameOf(response, url), { type: response.headers.get("Content-Type") ?? "" });
    parts.push(value);
    loadedBytes += value.length;
    if (totalBytes) onProgress(loadedBytes / totalBytes);
  }
  await reader.cancel();
  throw new RangeError(String(totalBytes));
}
