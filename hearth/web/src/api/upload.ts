// Sends a file's bytes with tus 1.0, in chunks that follow the link's speed.
import { DeadConnection, doubt, onLink } from "../core/api/link.ts";
import { urgentCredentials } from "../core/api/pools.ts";
import { Refusal } from "../core/api/refusal.ts";
import { refusals } from "../i18n/refusals.ts";
import { refusalOf } from "./client.ts";
import { type Reply, requireOwnReply } from "./proxy.ts";
import { watchedFetch } from "./watchedFetch.ts";

const TUS = { "Tus-Resumable": "1.0.0" };
/** With `Prefer`, a server that is still storing the file soon responds with the offset of the last byte, which we then repeat. */
const PATCH = { ...TUS, "Content-Type": "application/offset+octet-stream", Prefer: "respond-async" };
const BINARY = { "Content-Type": "application/octet-stream" };

/** A chunk fills the link's queue for about this long, which bounds the delay of a message behind it. */
const CHUNK_MS = 700;
const MIN_CHUNK_BYTES = 32 << 10;
const MAX_CHUNK_BYTES = 16 << 20;
/** A cut can waste a whole chunk: a proxy may have buffered it, or the browser repeats it at its old offset. */
const MAX_CHUNK_SHARE = 0.08;
/** A cluster stores each chunk as an object, and asks for few and large ones. */
const LARGE_CHUNK_MS = 10_000;

/** A request without progress for this long is a reason to doubt the connection. */
const LATE_MS = 3000;
/** After this long, it's replaced. The time doubles with each stall in a row, for very slow links and servers. */
const STALL_MS = 9000;
const MAX_STALL_MS = 600_000;
/** Unless it honors `Prefer`, the server checks and stores the whole file before its last response. */
const PROCESSED_BYTES_PER_MS = 2000;

/** The state of one file's upload, across its attempts. */
export interface Transfer {
  file: Blob;
  signal: AbortSignal;
  /** The bytes that the server has confirmed. */
  offset: number;
  stalls: number;
  /** Receives a number from 0 to 1. */
  onProgress: (share: number) => void;
}

/** The server doesn't know an upload, which has probably expired. */
export const isUnknownUpload = (error: unknown): boolean => error instanceof Refusal && error.status === 404;

// The server may know itself by another address than this page does.
const pathOf = (name: string) => `/upload/${name}`;

/** Ask the server where an upload continues. Throws `Refusal`. */
export async function fetchOffset(name: string, signal: AbortSignal): Promise<number> {
  const init = { method: "HEAD", headers: TUS, credentials: urgentCredentials(), signal };
  const response = await watchedFetch(pathOf(name), init, { repeat: "alongside" }).catch(() => null);
  if (response && !response.ok) throw refusalOf(response.status, null);
  return parseOffset(response?.headers.get("Upload-Offset"));
}

function parseOffset(header: string | null | undefined): number {
  // A captive portal responds with a page of its own.
  if (!header) throw new Refusal(0, 0, refusals.silent);
  return Number(header);
}

/** Send a file from its offset on. Throws `Refusal`, or `DeadConnection` if it's worth resuming at once. */
export async function sendRest(name: string, transfer: Transfer): Promise<void> {
  const { file } = transfer;
  let chunkBytes = MIN_CHUNK_BYTES;
  /** An upper bound for the time that a request takes apart from its bytes. */
  let fastestMs = Infinity;
  do {
    const startedAt = performance.now();
    const chunk = file.slice(transfer.offset, transfer.offset + chunkBytes);
    const headers = { ...PATCH, "Upload-Offset": String(transfer.offset) };
    const response = await send("PATCH", pathOf(name), headers, chunk, transfer);
    requireSuccess(response);
    transfer.offset = parseOffset(response.getResponseHeader("Upload-Offset"));
    transfer.stalls = 0;

    const tookMs = Math.max(1, performance.now() - startedAt);
    fastestMs = Math.min(fastestMs, tookMs);
    const isLarge = response.getResponseHeader("X-Hearth-Large-Chunks") === "1";
    const maxBytes = isLarge ? MAX_CHUNK_BYTES : Math.min(file.size * MAX_CHUNK_SHARE, MAX_CHUNK_BYTES);
    const fittingBytes = (chunk.size * (fastestMs + (isLarge ? LARGE_CHUNK_MS : CHUNK_MS))) / tookMs;
    chunkBytes = Math.ceil(Math.max(MIN_CHUNK_BYTES, Math.min(fittingBytes, maxBytes)));
  } while (transfer.offset < file.size);
}

/** Send a whole file to its URL if that is a bucket's, and return whether it arrived. */
export async function sendToBucket(name: string, url: string, transfer: Transfer): Promise<boolean> {
  if (!new URL(url, location.origin).searchParams.has("X-Amz-Signature")) return false;
  const response = await send("PUT", url, BINARY, transfer.file, transfer).catch(() => null);
  if (!response || response.status >= 300) return false;
  // The server checks the file now, so that the composer can show a refusal.
  requireSuccess(await send("POST", pathOf(name), BINARY, null, transfer));
  return true;
}

function requireSuccess(response: Reply): void {
  if (response.status >= 300) throw refusalOf(response.status, response.response);
}

/** Send one request. Unlike `fetch`, this reports the progress of its body. */
async function send(
  method: string,
  url: string,
  headers: Record<string, string>,
  body: Blob | null,
  transfer: Transfer,
): Promise<Reply> {
  const { file, offset, signal } = transfer;
  signal.throwIfAborted();
  const { promise, resolve, reject } = Promise.withResolvers<Reply>();
  const request = new XMLHttpRequest();
  request.open(method, url);
  request.responseType = "json";
  for (const [name, value] of Object.entries(headers)) request.setRequestHeader(name, value);

  let isAllSent = !body;
  /** Counted in checks rather than time, so that a frozen page doesn't blame the connection. */
  let idleMs = 0;
  request.upload.onprogress = ({ loaded }) => {
    idleMs = 0;
    isAllSent = offset + loaded >= file.size;
    if (loaded) transfer.onProgress((offset + loaded) / file.size);
  };
  request.onload = () => resolve(request);
  request.onerror = () => {
    doubt("failed request");
    reject(new Refusal(0, 0, refusals.silent));
  };
  const abandon = () => reject(new DeadConnection());
  const cancel = () => reject(signal.reason);
  const watchdog = setInterval(() => {
    idleMs += 1000;
    if (idleMs === LATE_MS) doubt("late request");
    const processingMs = isAllSent ? file.size / PROCESSED_BYTES_PER_MS : 0;
    if (idleMs < Math.min((STALL_MS + processingMs) * 2 ** transfer.stalls, MAX_STALL_MS)) return;
    transfer.stalls += 1;
    abandon();
  }, 1000);
  const subscriptions = [onLink("dead", abandon), onLink("stale", () => idleMs >= LATE_MS && abandon())];
  signal.addEventListener("abort", cancel);

  request.send(body);
  try {
    const reply = await promise;
    // Only a bucket's URL is absolute.
    return url.startsWith("/") ? requireOwnReply(reply) : reply;
  } catch (error) {
    request.abort();
    throw error;
  } finally {
    clearInterval(watchdog);
    for (const unsubscribe of subscriptions) unsubscribe();
    signal.removeEventListener("abort", cancel);
  }
}
