// The age files of encrypted DMs: messages for their readers, and texts under a passphrase.
import { base64 } from "@scure/base";
import { Decrypter, Encrypter } from "age-encryption";
import type { Id } from "../api/types.ts";
import { isId, sign, type SignedFields, type Signer, verify } from "./signed.ts";
import type { Card, Draft, MessageBody, Sealed } from "./types.ts";

const MESSAGE = "hearth.message.1";

/** A DM key has 130 random bits, so scrypt has nothing to add. */
const DM_KEY_WORK_FACTOR = 10;

export async function sealMessage(signer: Signer, channel: Id, draft: Draft, roster: string, readers: Card[]): Promise<string> {
  const { id, at, content, files, stickers, reply, revision } = draft;
  const signed = sign(signer, MESSAGE, channel, { id, at, roster, content, files, stickers, reply, revision });
  const encrypter = new Encrypter();
  for (const { recipient } of readers) encrypter.addRecipient(recipient);
  return base64.encode(await encrypter.encrypt(signed));
}

function readBody({ id, at, roster, content, files, stickers, reply, revision, key }: SignedFields): MessageBody | null {
  if (typeof id !== "string" || typeof roster !== "string" || typeof content !== "string") return null;
  if (typeof at !== "number" || Number.isNaN(new Date(at).getTime())) return null;
  if (typeof revision !== "number" || !Number.isSafeInteger(revision)) return null;
  if (!Array.isArray(files) || !Array.isArray(stickers) || !stickers.every(isId)) return null;
  if (reply !== null && typeof reply !== "string") return null;
  return { id, at, roster, content, files, stickers, reply, revision, key };
}

/** Adding an identity derives its public key, which a page of messages needs only once. */
const decrypters = new WeakMap<string[], Decrypter>();

function decrypterOf(identities: string[]): Decrypter {
  let decrypter = decrypters.get(identities);
  if (!decrypter) {
    decrypter = new Decrypter();
    for (const identity of identities) decrypter.addIdentity(identity);
    decrypters.set(identities, decrypter);
  }
  return decrypter;
}

/** Decrypt and verify a message that the server attributes to `user`. This needs nothing but the reader's identities. */
export async function openMessage(ciphertext: string, channel: Id, user: Id, identities: string[]): Promise<Sealed> {
  const decrypter = decrypterOf(identities);
  let signed: string;
  try {
    signed = await decrypter.decrypt(base64.decode(ciphertext), "text");
  } catch (error) {
    // The library has no error types.
    return { status: String(error).includes("no identity matched") ? "locked" : "invalid" };
  }
  const fields = await verify(signed, { type: MESSAGE, channel, user });
  const body = fields && readBody(fields);
  return body ? { status: "open", body, signed } : { status: "invalid" };
}

export async function lockText(text: string, passphrase: string, workFactor = DM_KEY_WORK_FACTOR): Promise<string> {
  const encrypter = new Encrypter();
  encrypter.setPassphrase(passphrase);
  encrypter.setScryptWorkFactor(workFactor);
  return base64.encode(await encrypter.encrypt(text));
}

/** Return a locked text, or null if it is forged or damaged, or the passphrase is wrong. */
export async function unlockText(data: string, passphrase: string, workFactor = DM_KEY_WORK_FACTOR): Promise<string | null> {
  const decrypter = new Decrypter();
  // The file names its own work factor, and the library would spend a gigabyte on it.
  decrypter.addIdentity({
    unwrapFileKey(stanzas) {
      if (stanzas.some(({ args }) => Number(args[2]) > workFactor)) throw new Error("the work factor is too high");
      return null;
    },
  });
  decrypter.addPassphrase(passphrase);
  try {
    return await decrypter.decrypt(base64.decode(data), "text");
  } catch {
    return null;
  }
}
