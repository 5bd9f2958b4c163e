// The DM key, which a person saves, and the keys that derive from it.
import { ed25519 } from "@noble/curves/ed25519.js";
import { hkdf } from "@noble/hashes/hkdf.js";
import { sha256 } from "@noble/hashes/sha2.js";
import { randomBytes, utf8ToBytes } from "@noble/hashes/utils.js";
import { base64, bech32 } from "@scure/base";
import { identityToRecipient } from "age-encryption";
import type { Id } from "../api/types.ts";
import { base32 } from "../users/base32.ts";
import { hashText, type Signer } from "./signed.ts";
import type { Card } from "./types.ts";

/** 130 bits. */
const RANDOM_CHARS = 26;
const CHECKSUM_CHARS = 2;
const SAFETY_DIGITS = 30;

export interface OwnKeys extends Signer {
  dmKey: string;
  identity: string;
}

function withChecksum(random: string): string {
  const checksum = base32(sha256(utf8ToBytes(random))).slice(0, CHECKSUM_CHARS);
  return (random + checksum).replaceAll(/.{4}(?=.)/g, "$&-");
}

export function generateDmKey(): string {
  return withChecksum(base32(randomBytes(32)).slice(0, RANDOM_CHARS));
}

/** Return a typed key in the form that is its passphrase, or null if it has a typo. */
export function parseDmKey(typed: string): string | null {
  const letters = typed.toUpperCase().replaceAll(/[^A-Z\d]/g, "");
  // Base32 lacks the digits that look like letters.
  const plain = letters.replaceAll("0", "O").replaceAll("1", "I").replaceAll("8", "B");
  const dmKey = withChecksum(plain.slice(0, RANDOM_CHARS));
  return dmKey.replaceAll("-", "") === plain ? dmKey : null;
}

const derive = (user: Id, dmKey: string, label: string) =>
  hkdf(sha256, utf8ToBytes(dmKey), utf8ToBytes(user), utf8ToBytes(label), 32);

export function deriveIdentity(user: Id, dmKey: string): string {
  return bech32.encodeFromBytes("age-secret-key-", derive(user, dmKey, "hearth.age.1")).toUpperCase();
}

export async function deriveKeys(user: Id, dmKey: string): Promise<OwnKeys> {
  const seed = derive(user, dmKey, "hearth.sign.1");
  const identity = deriveIdentity(user, dmKey);
  const key = base64.encode(ed25519.getPublicKey(seed));
  const recipient = await identityToRecipient(identity);
  return { dmKey, seed, identity, card: { user, key, recipient } };
}

export const cardHash = (card: Card): string => hashText(`${card.user}\n${card.key}\n${card.recipient}`);

/** Return the digits that two people compare to check a card. */
export function safetyCode(card: Card): string {
  const number = BigInt(`0x${cardHash(card)}`) % 10n ** BigInt(SAFETY_DIGITS);
  const digits = String(number).padStart(SAFETY_DIGITS, "0");
  return digits.replaceAll(/.{5}(?=.)/g, "$& ");
}
