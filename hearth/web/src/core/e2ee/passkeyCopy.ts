// A copy of the DM key that only one passkey can open, through WebAuthn's PRF extension.
import { concatBytes, utf8ToBytes } from "@noble/hashes/utils.js";
import { base64, base64urlnopad, bech32 } from "@scure/base";
import { Decrypter, Encrypter, webauthn } from "age-encryption";
import { passkeyDomain } from "../users/passkeys.ts";

const CBOR = { version: 0x01, bytes: 0x59, text: 0x79, emptyList: 0x80 };

const withLength = (type: number, data: Uint8Array) => Uint8Array.of(type, data.length >> 8, data.length & 0xff, ...data);

/** Name a passkey as age does. Otherwise the browser would offer any, and deleting one wouldn't delete its copy. */
function identityOf(credentialId: string): string {
  const id = withLength(CBOR.bytes, base64urlnopad.decode(credentialId));
  const domain = withLength(CBOR.text, utf8ToBytes(passkeyDomain()));
  const data = concatBytes(Uint8Array.of(CBOR.version), id, domain, Uint8Array.of(CBOR.emptyList));
  return bech32.encode("age-plugin-fido2prf-", bech32.toWords(data), false).toUpperCase();
}

export async function lockWithPasskey(dmKey: string, credentialId: string): Promise<string> {
  const encrypter = new Encrypter();
  encrypter.addRecipient(new webauthn.WebAuthnRecipient({ identity: identityOf(credentialId) }));
  return base64.encode(await encrypter.encrypt(dmKey));
}

export function unlockWithPasskey(copy: string, credentialId: string): Promise<string> {
  const decrypter = new Decrypter();
  decrypter.addIdentity(new webauthn.WebAuthnIdentity({ identity: identityOf(credentialId) }));
  return decrypter.decrypt(base64.decode(copy), "text");
}
