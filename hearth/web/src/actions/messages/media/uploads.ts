// Files go to the server as soon as they are in the composer. The message names them afterwards.
import { createEffect, createRoot, untrack } from "solid-js";
import { request } from "../../../api/client.ts";
import { reasonOf } from "../../../core/api/refusal.ts";
import { makeNonce, nonceMs } from "../../../core/api/snowflake.ts";
import type { Id } from "../../../core/api/types.ts";
import { deviceNow } from "../../../core/time/serverClock.ts";
import { isEncrypted } from "../../../store/e2ee/keys.ts";
import { dropFile, dropFiles, keepFile, keptFile } from "../../../store/messages/files.ts";
import {
  addUpload,
  changeUpload,
  dropUpload,
  isQueuedFile,
  type Upload,
  uploads,
  uploadsIn,
} from "../../../store/messages/uploads.ts";
import { originalPhotos, setOriginalPhotos } from "../../../store/shell/prefs.ts";
import { token } from "../../../store/users/session.ts";
import { isMobile, transferFile } from "./transfer.ts";
import { isGuestPage } from "../../../core/shell/storage.ts";

/** Maximum files per message. */
export const MOST_FILES = 10;

/** Files that no queued message needs are deleted after this time. */
const KEPT_MS = 7 * 86_400_000;

/** More would only share the same bandwidth. With fewer, one large file would block all others. */
const MAX_PARALLEL_UPLOADS = 2;

let activeUploads = 0;
const queue: (() => void)[] = [];

/** The page's part of an upload. After a reload, the files come from the browser's database. */
interface Job {
  abort: AbortController;
  original?: File;
  scaled?: File;
  ciphertext?: File;
}

const jobs = new Map<string, Job>();

const makeKey = () => makeNonce(deviceNow(), Math.random);
const findUpload = (key: string) => uploads.find((upload) => upload.key === key);

createRoot(() => {
  createEffect(() => {
    const restored = uploads.filter((upload) => upload.state === "sending" && !jobs.has(upload.key));
    untrack(() => {
      // After a logout, a file must not go out under the next user's name.
      for (const [key, job] of jobs) {
        if (findUpload(key)) continue;
        job.abort.abort();
        jobs.delete(key);
      }
      for (const upload of restored) startUpload(upload.key);
    });
  });
  // The server has seen these files, so their conversation gets new copies.
  createEffect(() => {
    const plain = uploads.filter((upload) => !upload.isEncrypted && isEncrypted(upload.channel_id));
    untrack(() => plain.forEach((upload) => startUpload(upload.key)));
  });
});
// Looking creates the database, which a visitor without an account would be left with.
if (token() && !isGuestPage) void dropFiles((key) => deviceNow() - nonceMs(key) > KEPT_MS && !isQueuedFile(key));

/** Put files into a channel's composer and upload them; return how many exceed the limit of a message. */
export function attach(channelId: Id, files: Iterable<File>): number {
  let left = 0;
  for (const file of files) {
    if (uploadsIn(channelId).length >= MOST_FILES) left += 1;
    else addFile(channelId, file, { mayScale: !originalPhotos() });
  }
  return left;
}

/** Upload a file, for the composer or for the queued message that `details` names. */
export function addFile(channelId: Id, file: File, details: Partial<Upload>): void {
  const key = makeKey();
  jobs.set(key, { original: file, abort: new AbortController() });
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
    isEncrypted: isEncrypted(channelId),
    ...details,
  });
  startUpload(key);
}

/** Start an upload, or continue one that has failed. */
export function startUpload(key: string): void {
  const upload = findUpload(key);
  if (!upload) return;
  jobs.get(key)?.abort.abort();
  const job = { ...jobs.get(key), abort: new AbortController() };
  jobs.set(key, job);
  changeUpload(key, { state: "sending", error: undefined, isEncrypted: upload.isEncrypted || isEncrypted(upload.channel_id) });
  run(upload, job).catch((error: unknown) => {
    if (!job.abort.signal.aborted) changeUpload(key, { state: "failed", error: reasonOf(error) });
  });
}

/** Remove a file, however much of it is uploaded. */
export function cancelUpload(key: string): void {
  const upload = findUpload(key);
  if (upload) discardSentBytes(upload);
  dropUpload(key);
}

/** Choose between original and scaled photos, for later ones and for those in the composers. */
export function chooseOriginals(isOriginal: boolean): void {
  setOriginalPhotos(isOriginal);
  for (const upload of uploads.filter((each) => !each.nonce)) {
    changeUpload(upload.key, { mayScale: !isOriginal });
    if (upload.isPhoto) startUpload(upload.key);
  }
}

/** Free the user's quota. If that fails, the upload expires. */
function discardSentBytes({ key, uploaded, uploadedPreview, ciphertext }: Upload): void {
  for (const name of [uploaded, uploadedPreview]) {
    if (name) request("DELETE", `/attachments/${name}`, { isRepeatable: true, limited: () => {} }).catch(() => {});
  }
  if (ciphertext) void dropFile(ciphertext.key);
  changeUpload(key, { uploaded: undefined, uploadedPreview: undefined, sealed: undefined, ciphertext: undefined, progress: 0 });
}

async function run(upload: Upload, job: Job): Promise<void> {
  const { signal } = job.abort;
  job.original ??= await keptFile(upload.key);
  if (upload.scaledKey) job.scaled ??= await keptFile(upload.scaledKey);
  const chosen = await chooseFile(upload, job);
  signal.throwIfAborted();
  const [file, preview] = upload.isEncrypted ? await encrypted(upload, job, chosen) : [chosen];
  signal.throwIfAborted();
  if (!file) return changeUpload(upload.key, { state: "lost" });
  changeUpload(upload.key, { filename: upload.sealed?.name ?? (file.name || "file"), size: file.size });
  if (isImage(file) && !upload.preview) void loadPhotos().then((photos) => photos?.addThumbnail(upload.key, file));

  const transfer = async () => {
    if (preview) await transferFile(upload, preview, signal, "uploadedPreview");
    await transferFile(upload, file, signal);
  };
  // A voice message is part of the conversation, and doesn't wait for photos.
  await (upload.spoken ? transfer() : inSlot(transfer));
  signal.throwIfAborted();
  changeUpload(upload.key, { state: "there", progress: 1 });
}

/** Return the age files of an upload and its preview. No two encryptions are alike, so only stored ones can resume. */
async function encrypted(upload: Upload, job: Job, file: File | undefined): Promise<(File | undefined)[]> {
  const { signal } = job.abort;
  if (upload.ciphertext) job.ciphertext ??= await keptFile(upload.ciphertext.key);
  signal.throwIfAborted();
  if (!upload.ciphertext || !job.ciphertext) {
    discardSentBytes(upload);
    if (!file) return [];
    const { encryptFile } = await import("../../e2ee/encryptFile.ts");
    const { entry, ciphertext, previewAt, thumbnail } = await encryptFile(file, file === job.scaled);
    signal.throwIfAborted();
    const key = makeKey();
    job.ciphertext = ciphertext;
    void keepFile(key, ciphertext);
    const preview = upload.preview ?? (thumbnail && URL.createObjectURL(thumbnail));
    changeUpload(upload.key, { sealed: entry, ciphertext: { key, previewAt }, preview });
  }
  const { original, preview } = upload.sealed ?? {};
  const previewAt = upload.ciphertext?.previewAt;
  return [
    original && new File([job.ciphertext.slice(0, previewAt)], original.name),
    preview && new File([job.ciphertext.slice(previewAt)], preview.name),
  ];
}

const isImage = (file: File) => file.type.startsWith("image/") || /\.(hei[cf]|jpe?g)$/i.test(file.name);
const loadPhotos = () => import("./photos.ts").catch(() => null);

/** Return the version of a file to send. Bytes of another version are discarded, because no two encodings are alike. */
async function chooseFile(upload: Upload, job: Job): Promise<File | undefined> {
  const { original, abort } = job;
  if (upload.mayScale && job.scaled) return job.scaled;

  let scaled: File | undefined;
  const photos = original && isImage(original) && isMobile() && (await loadPhotos());
  if (photos && (await photos.isScalable(original))) {
    changeUpload(upload.key, { isPhoto: true });
    if (upload.mayScale) scaled = await photos.scalePhoto(original, abort.signal);
  }
  abort.signal.throwIfAborted();
  if (scaled || upload.scaledKey) {
    discardSentBytes(upload);
    if (upload.scaledKey) void dropFile(upload.scaledKey);
    const scaledKey = makeKey();
    if (scaled) void keepFile(scaledKey, scaled);
    job.scaled = scaled;
    changeUpload(upload.key, { scaledKey: scaled && scaledKey });
  }
  return scaled ?? original;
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
