// Files go to the server as soon as they are in the composer. The message names them afterwards.
import { createEffect, createRoot, untrack } from "solid-js";
import { request } from "../../../api/client.ts";
import { type Place, put } from "../../../api/upload.ts";
import { Refusal, reasonOf } from "../../../core/api/refusal.ts";
import { makeNonce, nonceMs } from "../../../core/api/snowflake.ts";
import type { Id } from "../../../core/api/types.ts";
import { deviceNow } from "../../../core/time/serverClock.ts";
import { composer } from "../../../i18n/composer.ts";
import { media } from "../../../i18n/media.ts";
import { dropFile, dropFiles, keepFile, keptFile } from "../../../store/messages/files.ts";
import { session } from "../../../store/users/session.ts";
import { addUpload, changeUpload, dropUpload, uploads, uploadsIn } from "../../../store/messages/uploads.ts";

/** Maximum files per message. */
export const MOST_FILES = 10;

/** Files that are not uploaded are deleted after this time. */
const KEPT_MS = 7 * 86_400_000;
/** Pause before another attempt, if the server did not answer. */
const AGAIN_MS = 1000;
/** Maximum further attempts while there is a connection. */
const MOST_TRIES = 2;

/** A browser has six connections to a server, and messages need some of them. One large file must not block all others. */
const MAX_PARALLEL_UPLOADS = 2;

let activeUploads = 0;
const queue: (() => void)[] = [];

const running = new Map<string, { file: File; abort: AbortController }>();

interface Places {
  attachments: Place[];
}

function showThumbnail(key: string, file: File): void {
  if (!file.type.startsWith("image/") && !/\.hei[cf]$/i.test(file.name)) return;
  import("./thumbnails.ts").then(({ addThumbnail }) => addThumbnail(key, file), () => {});
}

// After a reload, uploads go on with the browser's copies of their files.
createRoot(() => {
  createEffect(() => {
    const left = uploads.filter((one) => one.state === "sending" && !running.has(one.key)).map((one) => [one.channel_id, one.key] as const);
    untrack(() => left.forEach(([channelId, key]) => void resume(channelId, key)));
  });
});
void dropFiles((key) => deviceNow() - nonceMs(key) > KEPT_MS);

async function resume(channelId: Id, key: string): Promise<void> {
  const abort = new AbortController();
  running.set(key, { file: new File([], ""), abort });
  const file = await keptFile(key);
  if (abort.signal.aborted) return;
  if (!file) {
    running.delete(key);
    return changeUpload(key, { state: "lost" });
  }
  running.set(key, { file, abort });
  showThumbnail(key, file);
  void run(channelId, key);
}

/** Put files into a channel's composer and upload them; return how many exceed the limit of a message. */
export function attach(channelId: Id, files: Iterable<File>): number {
  let left = 0;
  for (const file of files) {
    if (uploadsIn(channelId).length >= MOST_FILES) {
      left += 1;
      continue;
    }
    const key = makeNonce(deviceNow(), Math.random);
    running.set(key, { file, abort: new AbortController() });
    void keepFile(key, file);
    addUpload({
      key,
      channel_id: channelId,
      filename: file.name || "file",
      size: file.size,
      progress: 0,
      state: "sending",
      description: "",
      spoiler: false,
    });
    showThumbnail(key, file);
    void run(channelId, key);
  }
  return left;
}

/** Upload a file again that failed. */
export function retryUpload(channelId: Id, key: string): void {
  const known = running.get(key);
  if (!known) return;
  known.abort = new AbortController();
  void run(channelId, key);
}

/** Remove a file, however much of it is uploaded. */
export function cancelUpload(key: string): void {
  running.get(key)?.abort.abort();
  running.delete(key);
  void dropFile(key);
  dropUpload(key);
}

/** Run an upload once a slot is free. */
async function inSlot<T>(transfer: () => Promise<T>): Promise<T> {
  if (activeUploads < MAX_PARALLEL_UPLOADS) activeUploads += 1;
  else await new Promise<void>((start) => queue.push(start));
  try {
    return await transfer();
  } finally {
    const next = queue.shift();
    if (next) next();
    else activeUploads -= 1;
  }
}

async function run(channelId: Id, key: string, tries = 0): Promise<void> {
  const known = running.get(key);
  if (!known) return;
  const { file, abort } = known;
  changeUpload(key, { state: "sending", progress: 0, error: undefined });
  try {
    const uploaded = await inSlot(() => {
      // After a logout, the file must not go out under the next user's name. It resumes at its owner's next login.
      if (!uploads.some((one) => one.key === key)) {
        running.delete(key);
        abort.abort();
      }
      abort.signal.throwIfAborted();
      return upload(channelId, file, (progress) => changeUpload(key, { progress }), abort.signal);
    });
    // The state comes first: an upload that is "sending" and not running would begin again.
    changeUpload(key, { state: "there", progress: 1, uploaded });
    running.delete(key);
    void dropFile(key);
  } catch (error) {
    if (abort.signal.aborted) return;
    // A lost connection costs no file. If only the upload breaks off, the cause may be the file.
    const away = session.connection !== "ready";
    // While the server restarts, its proxy answers with 502 to 504 and no error code.
    const isCutOff = error instanceof Refusal && !error.code && [0, 502, 503, 504].includes(error.status);
    if (isCutOff && (away || tries < MOST_TRIES)) {
      changeUpload(key, { progress: 0 });
      await connected();
      return abort.signal.aborted ? undefined : run(channelId, key, away ? 0 : tries + 1);
    }
    changeUpload(key, { state: "failed", error: await explainFailure(error, file) });
  }
}

/** Browsers report an unreadable file, and a proxy that hangs up on a large one, as network errors. */
async function explainFailure(error: unknown, file: File): Promise<string> {
  if (!(error instanceof Refusal) || error.status !== 0) return reasonOf(error);
  return file.slice(0, 1).arrayBuffer().then(() => media.interrupted, () => media.unreadable);
}

/** Wait for a moment, and until there is a connection. */
async function connected(): Promise<void> {
  await new Promise((done) => setTimeout(done, AGAIN_MS));
  await new Promise<void>((done) =>
    createRoot((end) => createEffect(() => {
      if (session.connection !== "ready") return;
      done();
      queueMicrotask(end);
    })),
  );
}

/** Upload a file for a message in a channel; return the server's name for it. */
export async function upload(channelId: Id, file: File, progress: (part: number) => void, signal: AbortSignal): Promise<string> {
  const { attachments } = await request<Places>("POST", `/channels/${channelId}/attachments`, {
    body: { files: [{ id: "0", filename: file.name || "file", file_size: file.size }] },
    signal,
  });
  const place = attachments[0];
  if (!place) throw new Refusal(500, 0, composer.files.noPlace);
  await put(place, file, progress, signal);
  return place.upload_filename;
}
