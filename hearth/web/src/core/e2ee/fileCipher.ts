// Encrypts and decrypts files as streams, so that only the browser's blob storage has a whole one.
import { sha256 } from "@noble/hashes/sha2.js";
import { hex } from "@scure/base";
import { Decrypter, Encrypter, generateX25519Identity, identityToRecipient } from "age-encryption";
import type { AgeFile } from "./files.ts";

export type FileKey = Omit<AgeFile, "name">;

/** Return a stream that passes bytes on, and a function that returns their hash once it has ended. */
function hasher(): [TransformStream<Uint8Array, Uint8Array>, () => string] {
  const hash = sha256.create();
  const stream = new TransformStream<Uint8Array, Uint8Array>({
    transform(chunk, controller) {
      hash.update(chunk);
      controller.enqueue(chunk);
    },
  });
  return [stream, () => hex.encode(hash.digest())];
}

export async function encryptBlob(plain: Blob): Promise<{ ciphertext: Blob; key: FileKey }> {
  const identity = await generateX25519Identity();
  const encrypter = new Encrypter();
  encrypter.addRecipient(await identityToRecipient(identity));
  const [hashing, digest] = hasher();
  const encrypted = await encrypter.encrypt(plain.stream());
  const ciphertext = await new Response(encrypted.pipeThrough(hashing)).blob();
  return { ciphertext, key: { identity, sha256: digest() } };
}

/** Return a file's content. Throws unless the ciphertext is the one that its sender signed. */
export async function decryptBlob(ciphertext: Blob, key: FileKey): Promise<Blob> {
  const decrypter = new Decrypter();
  decrypter.addIdentity(key.identity);
  const [hashing, digest] = hasher();
  const plain = await new Response(await decrypter.decrypt(ciphertext.stream().pipeThrough(hashing))).blob();
  if (digest() !== key.sha256) throw new Error("the hash doesn't match");
  return plain;
}
