// Decrypts and verifies messages, and runs the cipher for files, away from the thread that handles typing.
import { openMessage } from "../../core/e2ee/envelope.ts";
import { decryptBlob, encryptBlob } from "../../core/e2ee/fileCipher.ts";
import type { FileJob } from "./fileThread.ts";
import type { Job } from "./opener.ts";

self.onmessage = async ({ data, ports: [port] }: MessageEvent<Job | FileJob>) => {
  if ("blob" in data) {
    const work = data.key ? decryptBlob(data.blob, data.key) : encryptBlob(data.blob);
    return port?.postMessage(await work.catch(() => null));
  }
  const { number, envelopes, identities } = data;
  const opening = envelopes.map(({ ciphertext, channel, user }) => openMessage(ciphertext, channel, user, identities));
  self.postMessage({ number, results: await Promise.all(opening).catch(() => null) });
};
