// Decrypts and verifies messages, away from the thread that handles typing.
import { openMessage } from "../../core/e2ee/envelope.ts";
import type { Job } from "./opener.ts";

self.onmessage = async ({ data: { number, envelopes, identities } }: MessageEvent<Job>) => {
  const opening = envelopes.map(({ ciphertext, channel, user }) => openMessage(ciphertext, channel, user, identities));
  self.postMessage({ number, results: await Promise.all(opening).catch(() => null) });
};
