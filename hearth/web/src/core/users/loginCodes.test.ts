import { expect, test } from "vitest";
import {
  formatCodeLink,
  formatTypedCode,
  generatePassphrase,
  isCompleteCode,
  parseScannedCode,
  parseTypedCode,
} from "./loginCodes.ts";

const passphrase = "01ABCDEFGHJKMNPQ";
const shown = formatTypedCode({ code: "R1S0-TVWX", passphrase });
const parsed = { code: "R1S0TVWX", passphrase };

test("passphrases have 16 characters from the whole alphabet", () => {
  const all = Array.from({ length: 200 }, generatePassphrase);
  expect(all.filter((one) => one.length !== 16)).toEqual([]);
  expect(new Set(all.join("")).size).toBe(32);
});

test("a code without a passphrase is the server's", () => {
  expect(formatTypedCode({ code: "R1S0-TVWX" })).toBe("R1S0-TVWX");
  expect(parseTypedCode("r1s0 tvwx")).toEqual({ code: "R1S0TVWX" });
  expect(parseScannedCode("LONG")).toEqual({ code: "LONG" });
});

test("a typed or scanned code is split from its passphrase", () => {
  expect(parseTypedCode(shown)).toEqual(parsed);
  expect(parseTypedCode(shown.toLowerCase().replaceAll("0", "o").replaceAll("1", "l").replaceAll("-", " "))).toEqual(parsed);
  const link = new URL(formatCodeLink("https://chat.test/login/code#LONG", passphrase));
  expect(parseScannedCode(link.hash.slice(1))).toEqual({ code: "LONG", passphrase });
});

test("the field waits for the last character", () => {
  const beginnings = Array.from(shown, (_, index) => shown.slice(0, index + 1));
  expect(beginnings.filter(isCompleteCode)).toEqual([shown]);
});

test("no wrong, missing or extra character yields anything to send", () => {
  const bare = shown.replaceAll("-", "");
  for (let index = 0; index < bare.length; index += 1) {
    const replacements = ["", `${bare[index]}7`, ..."0123456789ABCDEFGHJKMNPQRSTVWXYZ".replace(bare.charAt(index), "").split("")];
    for (const wrong of replacements) expect(parseTypedCode(bare.slice(0, index) + wrong + bare.slice(index + 1))).toBeNull();
  }
});

test("the passphrase stays in the fragment of a link that has none", () => {
  expect(formatCodeLink("https://chat.test/login/code?x", "SECRET")).toBe("https://chat.test/login/code?x#.SECRET");
});
