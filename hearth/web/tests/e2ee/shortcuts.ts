// Cheaper cryptography for tests of the rules, which sign and sync thousands of times. formats.test.ts uses none of this.
import { createPrivateKey, createPublicKey, type KeyObject, sign } from "node:crypto";
import type * as curves from "@noble/curves/ed25519.js";
import { identityToRecipient } from "age-encryption";
import type * as envelope from "../../src/core/e2ee/envelope.ts";
import type { MessageBody } from "../../src/core/e2ee/types.ts";

/** Without `usesAge`, an envelope is readable text that names its recipients or its passphrase. */
export const shortcuts = { usesAge: false };

const PKCS8_PREFIX = Buffer.from("302e020100300506032b657004220420", "hex");

function memoized<T>(compute: (text: string) => T): (text: string) => T {
  const results = new Map<string, T>();
  return (text) => results.get(text) ?? (results.set(text, compute(text)).get(text) as T);
}

/** Make the same signatures with OpenSSL. */
export function fastCurves(real: typeof curves): typeof curves {
  const parse = memoized((hex): KeyObject => {
    const key = Buffer.concat([PKCS8_PREFIX, Buffer.from(hex, "hex")]);
    return createPrivateKey({ key, format: "der", type: "pkcs8" });
  });
  const keyOf = (seed: Uint8Array) => parse(Buffer.from(seed).toString("hex"));
  const ed25519 = {
    ...real.ed25519,
    sign: (data: Uint8Array, seed: Uint8Array) => sign(null, data, keyOf(seed)),
    getPublicKey: (seed: Uint8Array) => Buffer.from(createPublicKey(keyOf(seed)).export({ format: "jwk" }).x ?? "", "base64url"),
  };
  return { ...real, ed25519 };
}

export function cheapEnvelope(real: typeof envelope): typeof envelope {
  const recipientOf = memoized(identityToRecipient);
  const pack = (value: object) => Buffer.from(JSON.stringify(value)).toString("base64");
  const unpack = (data: string) => Buffer.from(data, "base64").toString();
  return {
    ...real,
    lockText: async (text, passphrase) => (shortcuts.usesAge ? real.lockText(text, passphrase, 1) : pack([passphrase, text])),
    async unlockText(data, passphrase) {
      if (shortcuts.usesAge) return real.unlockText(data, passphrase);
      const [expected, text] = JSON.parse(unpack(data)) as [string, string];
      return expected === passphrase ? text : null;
    },
    async sealMessage(signer, channel, draft, roster, readers) {
      if (shortcuts.usesAge) return real.sealMessage(signer, channel, draft, roster, readers);
      return pack([readers.map(({ recipient }) => recipient), { ...draft, roster, key: signer.card.key }]);
    },
    async openMessage(ciphertext, channel, user, identities) {
      if (shortcuts.usesAge) return real.openMessage(ciphertext, channel, user, identities);
      const [readers, body] = JSON.parse(unpack(ciphertext)) as [string[], MessageBody];
      const own = await Promise.all(identities.map(recipientOf));
      return own.some((recipient) => readers.includes(recipient)) ? { status: "open", body, signed: "" } : { status: "locked" };
    },
  };
}
