// Tells the codes that people mix up by their form, and explains a refused one accordingly.
import { refusals } from "../../i18n/refusals.ts";
import { Refusal } from "../api/refusal.ts";

const INVALID_CODE = 60008;
const BACKUP_CODE_LENGTH = 10;
const RECOVERY_KEY_LENGTH = 24;

/** Return whether a text looks like an authenticator's code, a two-factor recovery code or a recovery key. */
export function kindOfCode(typed: string): "totp" | "backup" | "key" | undefined {
  const bare = typed.normalize("NFKC").replaceAll(/[^a-z\p{Nd}]/giu, "");
  if (/^\p{Nd}{6}$/u.test(bare)) return "totp";
  if (bare.length === BACKUP_CODE_LENGTH) return "backup";
  return bare.length === RECOVERY_KEY_LENGTH ? "key" : undefined;
}

/** Await a request with a two-factor code. Waiting for the next code helps only with an authenticator's. */
export async function explainingCode<T>(typed: string, sent: Promise<T>): Promise<T> {
  try {
    return await sent;
  } catch (error) {
    const kind = kindOfCode(typed);
    if (error instanceof Refusal && error.code === INVALID_CODE && kind !== "totp") {
      error.message = refusals.wrongCode[kind ?? "unknown"];
    }
    throw error;
  }
}
