// Runs the cipher for files in a worker of its own, so that a large file delays neither the page nor its messages.
import type { encryptBlob, FileKey } from "../../core/e2ee/fileCipher.ts";
import { media } from "../../i18n/media.ts";
import { createWorker } from "./opener.ts";

/** A file to encrypt, or to decrypt with `key`. */
export interface FileJob {
  blob: Blob;
  key?: FileKey;
}

let worker: Worker | undefined;

async function callWorker<T>(job: FileJob, failure: string): Promise<T> {
  const thread = (worker ??= createWorker());
  const { promise, resolve, reject } = Promise.withResolvers<T>();
  const { port1, port2 } = new MessageChannel();
  const onError = () => {
    worker = undefined;
    reject(new Error(media.loadFailed));
  };
  port1.onmessage = ({ data }: MessageEvent<T | null>) => (data ? resolve(data) : reject(new Error(failure)));
  thread.addEventListener("error", onError);
  thread.postMessage(job, [port2]);
  return promise.finally(() => {
    thread.removeEventListener("error", onError);
    port1.close();
  });
}

export const encryptInWorker: typeof encryptBlob = (blob) => callWorker({ blob }, media.unreadable);

export const decryptInWorker = (blob: Blob, { identity, sha256 }: FileKey): Promise<Blob> =>
  callWorker({ blob, key: { identity, sha256 } }, media.altered);
