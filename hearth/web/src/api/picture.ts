// Pictures of the server, for the browser's copy.
import { linkTimeout } from "../core/api/link.ts";
import { requireOwn } from "./proxy.ts";

const SLOW_MS = 20_000;

/** Return a picture, or null if it is gone or larger than `most` bytes. Throws an error if a later attempt may succeed. */
export async function loadPicture(url: string, most: number): Promise<Blob | null> {
  const answer = await requireOwn(await fetch(url, { priority: "low", signal: linkTimeout(SLOW_MS) }));
  if (answer.status === 429 || answer.status >= 500) throw new Error(String(answer.status));
  if (answer.ok && Number(answer.headers.get("Content-Length")) <= most) return answer.blob();
  void answer.body?.cancel();
  return null;
}
