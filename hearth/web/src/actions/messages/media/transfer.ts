// Gets one file to the server, however often the connection breaks.
import { request } from "../../../api/client.ts";
import { ProxyRefusal } from "../../../api/proxy.ts";
import { fetchOffset, isUnknownUpload, sendRest, sendToBucket, type Transfer } from "../../../api/upload.ts";
import { DeadConnection, onLink } from "../../../core/api/link.ts";
import { Refusal } from "../../../core/api/refusal.ts";
import { composer } from "../../../i18n/composer.ts";
import { media } from "../../../i18n/media.ts";
import { changeUpload, type Upload } from "../../../store/messages/uploads.ts";
import { session } from "../../../store/users/session.ts";

const RETRY_DELAY_MS = 1000;
/** Attempts in a row without progress, while the connection works. Then the cause may be the file. */
const MAX_FAILURES = 5;

interface Target {
  upload_url: string;
  upload_filename: string;
}

/** The field of an upload that has the server's name for a file. */
type NameField = "uploaded" | "uploadedPreview";

/** Phones and tablets, whose links are often slow and often break. */
export const isMobile = (): boolean => matchMedia("(pointer: coarse)").matches;

export const isOffline = (): boolean => session.connection !== "ready" || session.isSilent || session.needsProxyLogin;

/** Upload a file, or the rest of it if the server has named it already. Errors have a message for the user. */
export async function transferFile(
  upload: Upload,
  file: File,
  signal: AbortSignal,
  field: NameField = "uploaded",
): Promise<void> {
  const onProgress = (progress: number) => field === "uploaded" && changeUpload(upload.key, { progress });
  const transfer: Transfer = { file, signal, offset: 0, stalls: 0, onProgress };
  let failures = 0;
  let furthestOffset = 0;
  for (;;) {
    signal.throwIfAborted();
    try {
      return await attempt(upload, field, file.name || "file", transfer);
    } catch (error) {
      if (error instanceof DeadConnection) continue;
      if (!(error instanceof Refusal)) throw error;
      const isOutOfStep = !error.code && [404, 408, 409].includes(error.status);
      if (!error.passing && !isOutOfStep) throw error;
      await requireReadable(file);

      failures = isOffline() || transfer.offset > furthestOffset ? 0 : failures + 1;
      furthestOffset = Math.max(furthestOffset, transfer.offset);
      if (failures === MAX_FAILURES) throw error.status || error instanceof ProxyRefusal ? error : new Error(media.interrupted);
      do await pause(RETRY_DELAY_MS * Math.max(1, failures));
      while (isOffline() && !signal.aborted);
    }
  }
}

async function attempt(upload: Upload, field: NameField, filename: string, transfer: Transfer): Promise<void> {
  const { file, signal } = transfer;
  const uploaded = upload[field];
  if (uploaded) {
    try {
      return await resume(uploaded, transfer);
    } catch (error) {
      if (!isUnknownUpload(error)) throw error;
    }
  }
  const body = { files: [{ id: "0", filename, file_size: file.size }] };
  const options = { body, signal, isRepeatable: true };
  const { attachments } = await request<{ attachments: Target[] }>("POST", `/channels/${upload.channel_id}/attachments`, options);
  signal.throwIfAborted();
  const target = attachments[0];
  if (!target) throw new Error(composer.files.noPlace);
  changeUpload(upload.key, { [field]: target.upload_filename });
  transfer.offset = 0;
  // A bucket can't resume, so it gets one attempt, and none from a phone.
  if (!isMobile() && (await sendToBucket(target.upload_filename, target.upload_url, transfer))) return;
  await sendRest(target.upload_filename, transfer);
}

async function resume(name: string, transfer: Transfer): Promise<void> {
  transfer.offset = await fetchOffset(name, transfer.signal);
  if (transfer.offset === transfer.file.size) return;
  transfer.onProgress(transfer.offset / transfer.file.size);
  await sendRest(name, transfer);
}

/** Browsers report a file that was moved or deleted as a network error. */
async function requireReadable(file: File): Promise<void> {
  try {
    await file.slice(0, 1).arrayBuffer();
  } catch {
    throw new Error(media.unreadable);
  }
}

/** Wait for so long, or until the connection is back. */
async function pause(ms: number): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  const timer = setTimeout(resolve, ms);
  const unsubscribe = onLink("recovered", () => resolve());
  await promise;
  clearTimeout(timer);
  unsubscribe();
}
