// Typed numbers in any script.
import { fold } from "./words.ts";

/** Return a typed number with ASCII digits and signs, and without spaces between thousands. */
export function plainNumber(text: string): string {
  const ascii = text
    .replace(/[\p{Nd}\p{Cf}\uff0b-\uff0e]/gu, fold)
    .replace("\u066b", ".")
    .replace("\u2212", "-");
  return ascii.trim().replace(/(?<=\d)[\s\u066c](?=\d{3}(?!\d))/g, "");
}
