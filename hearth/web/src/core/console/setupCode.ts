// Finds the setup code in whatever the operator has typed or copied from a log.

const IN_LOG = /(?:\/setup#|#claim=)([\w-]{19,})|code:\s*(\w{4}(?:-\w{4}){3})/gi;
/** The length of the case-sensitive codes in claim links. */
const CLAIM_LENGTH = 32;

/** Return the code as the server printed it, or null. Of several codes, only the last one is valid. */
export function parseSetupCode(input: string): string | null {
  const text = input.normalize("NFKC").replace(/\p{Cf}/gu, "");
  const last = [...text.matchAll(IN_LOG)].at(-1);
  const code = last?.[1] ?? last?.[2] ?? text.replace(/^.*code:/is, "").trim();
  if (code.length === CLAIM_LENGTH && /^[\w-]+$/.test(code)) return code;
  const symbols = code
    .toUpperCase()
    .replace(/[^A-Z\d]/g, "")
    .replaceAll("O", "0")
    .replace(/[IL]/g, "1");
  return symbols.length === 16 ? symbols.replace(/.{4}(?!$)/g, "$&-") : null;
}
