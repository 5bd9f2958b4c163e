import { Encrypter, identityToRecipient } from "age-encryption";
import { expect, test } from "vitest";
import { decryptBlob, encryptBlob } from "./fileCipher.ts";
import { maxCiphertextBytes, type SealedFile } from "./files.ts";

test.each([0, 1, 65_536, 300_000])(
  "a file of %i bytes comes back, and its ciphertext is within the reader's limit",
  async (size) => {
    const text = "x".repeat(size);
    const { ciphertext, key } = await encryptBlob(new Blob([text]));
    expect(await (await decryptBlob(ciphertext, key)).text()).toBe(text);
    expect(ciphertext.size).toBeLessThan(maxCiphertextBytes({ size } as SealedFile, "original"));
  },
);

test("each file has its own identity", async () => {
  const [first, second] = await Promise.all([encryptBlob(new Blob(["a"])), encryptBlob(new Blob(["a"]))]);
  expect(first.key.identity).not.toBe(second.key.identity);
});

test("a reader who knows the identity can't replace the file", async () => {
  const { key } = await encryptBlob(new Blob(["Pay Alice"]));
  const encrypter = new Encrypter();
  encrypter.addRecipient(await identityToRecipient(key.identity));
  const forged = new Blob([new Uint8Array(await encrypter.encrypt("Pay Mallory"))]);
  await expect(decryptBlob(forged, key)).rejects.toThrow("hash");
});
