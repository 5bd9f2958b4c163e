// Signed text: a line of JSON, and a line with the Ed25519 signature of exactly those bytes.
import { ed25519 } from "@noble/curves/ed25519.js";
import { sha256 } from "@noble/hashes/sha2.js";
import { bytesToHex, utf8ToBytes } from "@noble/hashes/utils.js";
import { base64 } from "@scure/base";
import type { Id } from "../api/types.ts";
import type { Card } from "./types.ts";

export interface Signer {
  seed: Uint8Array;
  card: Card;
}

export interface SignedFields extends Record<string, unknown> {
  user: Id;
  key: string;
}

export const hashBytes = (bytes: Uint8Array): string => bytesToHex(sha256(bytes));
export const hashText = (text: string): string => hashBytes(utf8ToBytes(text));

/** Hash only the JSON, so that another signature of it doesn't make a new roster. */
export const hashSigned = (text: string): string => hashText(text.split("\n", 1)[0] ?? "");

export const isId = (value: unknown): value is Id => typeof value === "string" && /^\d{1,20}$/.test(value);

export function sign({ seed, card }: Signer, type: string, channel: Id | null, fields: object): string {
  const line = JSON.stringify({ ...fields, type, channel, user: card.user, key: card.key });
  return `${line}\n${base64.encode(ed25519.sign(utf8ToBytes(line), seed))}\n`;
}

async function isValidSignature(signature: Uint8Array, data: Uint8Array, key: Uint8Array): Promise<boolean> {
  try {
    const imported = await crypto.subtle.importKey("raw", key.slice(), "Ed25519", false, ["verify"]);
    return await crypto.subtle.verify("Ed25519", imported, signature.slice(), data.slice());
  } catch {
    // WebCrypto is much faster, but older browsers and pages without HTTPS lack it.
    return ed25519.verify(signature, data, key, { zip215: false });
  }
}

/** Return the fields of signed text, or null unless it has the expected values and is signed by the key that it names. */
export async function verify(text: string, expected: { type: string; channel: Id; user?: Id }): Promise<SignedFields | null> {
  const [, line = "", signature = ""] = /^([^\n]+)\n([^\n]+)\n$/.exec(text) ?? [];
  try {
    const fields = JSON.parse(line) as SignedFields;
    const isExpected = Object.entries(expected).every(([name, value]) => fields[name] === value);
    if (!isExpected || !isId(fields.user) || countContainers(line) > MAX_CONTAINERS) return null;
    const isValid = await isValidSignature(base64.decode(signature), utf8ToBytes(line), base64.decode(fields.key));
    return isValid ? fields : null;
  } catch {
    return null;
  }
}

/** The server can't parse deep nesting, so an author could use it for a message whose report never verifies. */
const MAX_CONTAINERS = 100;

function countContainers(json: string): number {
  const withoutStrings = json.replace(/"[^"\\]*(?:\\.[^"\\]*)*"/g, "");
  return withoutStrings.match(/[[{]/g)?.length ?? 0;
}
