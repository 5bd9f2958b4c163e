// Sentences for people in place of the server's messages, which are written for programs.
import { serverText } from "../../i18n/index.ts";
import { refusals } from "../../i18n/refusals.ts";

const KEY_REUSED = 990403;

/** Return the sentence for an error's reason or code, or the server's own message if the client has none. */
export function wordsOf(code: number, message: string, reason = ""): string {
  const cause = (refusals.reason as Record<string, string>)[reason];
  if (cause) return cause;
  // A key counts as used only if its first request has taken effect.
  if (code === KEY_REUSED) return refusals.code[990401];
  return (refusals.code as Record<number, string>)[code] ?? serverText(message);
}

/** Add sentences for error codes, which only a later part of the client needs. */
export function addCodeWords(words: Record<number, string>): void {
  Object.assign(refusals.code, words);
}

/** Add sentences for errors of form fields, which only a later part of the client needs. */
export function addFieldWords(words: Record<string, string>): void {
  Object.assign(refusals.field, words);
}

/** Return the sentence for an error of a form field, such as "Use 8 to 128 characters." */
export function fieldWords(code: string, message: string): string {
  // Limits on other things than characters use the same codes, with a sentence of their own.
  if (/^BASE_TYPE_.*_LENGTH$/.test(code) && !message.includes(" in length")) return serverText(message);
  const [first = "", second = ""] = message.match(/\d+/g) ?? [];
  if (code === "BASE_TYPE_BAD_LENGTH") return refusals.length({ least: first, count: second });
  if (code === "BASE_TYPE_MAX_LENGTH") return refusals.tooLong({ count: first });
  if (code === "BASE_TYPE_MIN_LENGTH") return refusals.tooShort({ count: first });
  return (refusals.field as Record<string, string>)[code] ?? serverText(message);
}
