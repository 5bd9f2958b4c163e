// Downloads and decrypts a file of an encrypted message.
import { download } from "../../api/attachments.ts";
import { hostedUrl } from "../../core/api/cdn.ts";
import { type FilePart, inlineType, maxCiphertextBytes, type OpenedFile } from "../../core/e2ee/files.ts";
import { media } from "../../i18n/media.ts";
import { isExpired, renewUrls } from "../messages/media/attachments.ts";
import { decryptInWorker } from "./fileThread.ts";

/** Return the verified content, under a type that can't run code. Errors have a message for the user. */
export async function decryptFile(
  { entry, stored }: OpenedFile,
  part: FilePart,
  signal: AbortSignal,
  onProgress: (share: number) => void,
): Promise<Blob> {
  const [key, location] = [entry[part], stored[part]];
  const [current] = location && isExpired(location) ? await renewUrls([location]) : [location];
  const url = hostedUrl(current?.url);
  if (!key || !url) throw new Error(media.gone);
  const ciphertext = await download(url, maxCiphertextBytes(entry, part), signal, onProgress);
  if (typeof ciphertext === "string") throw new Error(media[ciphertext]);
  return new Blob([await decryptInWorker(ciphertext, key)], { type: inlineType(entry.type) });
}
