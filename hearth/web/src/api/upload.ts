// Upload of a file, with its progress and a way to cancel it.
import { Refusal } from "../core/api/refusal.ts";
import { refusals } from "../i18n/refusals.ts";
import { refusalOf } from "./client.ts";

/** An upload without progress for this long has lost its connection, as after a change of network. */
const STALL_MS = 60_000;
/** The server may need long to check and store a large file. Without a limit, a lost response would block the queue. */
const RESPONSE_MS = 600_000;

/** The address for a file's bytes, and the server's name for the file. */
export interface Place {
  upload_url: string;
  upload_filename: string;
}

/** Upload a file's bytes to the place that the server named; `progress` goes from 0 to 1. Throws `Refusal`. */
export async function put(place: Place, file: Blob, progress: (part: number) => void, signal: AbortSignal): Promise<void> {
  // The server may know itself by another address than this page does.
  const own = `/upload/${place.upload_filename}`;
  if (new URL(place.upload_url, location.origin).searchParams.has("X-Amz-Signature")) {
    const sent = await send("PUT", place.upload_url, file, progress, signal).then(() => true, () => false);
    // The server checks the file now, so that the composer can show a refusal.
    if (sent) return send("POST", own, null, () => {}, signal);
  }
  // The server also takes files that could not reach the bucket.
  return send("PUT", own, file, progress, signal);
}

function send(method: string, url: string, file: Blob | null, progress: (part: number) => void, signal: AbortSignal): Promise<void> {
  return new Promise((done, fail) => {
    signal.throwIfAborted();
    const request = new XMLHttpRequest();
    request.open(method, url);
    request.setRequestHeader("Content-Type", "application/octet-stream");
    let watchdog: ReturnType<typeof setTimeout> | undefined;
    const giveUp = () => {
      fail(new Refusal(0, 0, refusals.silent));
      request.abort();
    };
    request.upload.onloadstart = request.upload.onprogress = (event) => {
      clearTimeout(watchdog);
      watchdog = setTimeout(giveUp, STALL_MS);
      if (event.total) progress(event.loaded / event.total);
    };
    request.upload.onloadend = () => {
      clearTimeout(watchdog);
      // An early refusal can end the request first.
      if (request.readyState !== request.DONE) watchdog = setTimeout(giveUp, RESPONSE_MS);
    };
    request.onloadend = () => clearTimeout(watchdog);
    if (!file) watchdog = setTimeout(giveUp, RESPONSE_MS);
    request.onload = () => {
      if (request.status < 300) return done();
      let data: unknown = null;
      try {
        data = JSON.parse(request.responseText);
      } catch {
        // A proxy in front of the server may answer in another form.
      }
      fail(refusalOf(request.status, data));
    };
    request.onerror = () => fail(new Refusal(0, 0, refusals.silent));
    request.onabort = () => fail(new DOMException("cancelled", "AbortError"));
    signal.addEventListener("abort", () => request.abort());
    request.send(file);
  });
}
