// Rules for a new username and password, checked here so that a form marks all invalid fields at once.
// The server has the last word: it also knows reserved and taken names.
import { refusals } from "../../i18n/refusals.ts";
import { fieldWords } from "../api/refusals.ts";

const USERNAME = { least: 2, most: 32 };
const PASSWORD = { least: 8, most: 128 };

/** Return a typed username as the server stores it. It may have capitals, an "@" and surrounding spaces. */
export function normalUsername(text: string): string {
  return text.normalize("NFKC").toLowerCase().trim().replace(/^@\s*/, "");
}

/** Return a username for a name such as "Ann Lee", or null if the text needs none or yields none. */
export function suggestUsername(text: string): string | null {
  const name = normalUsername(text).normalize("NFD").replace(/[\p{M}'’]/gu, "").replaceAll("ß", "ss").replace(/[\s.-]+/g, ".");
  return name !== text.trim() && /^[a-z0-9._]{2,32}$/.test(name) ? name : null;
}

function length(text: string, { least, most }: { least: number; most: number }): string {
  const count = [...text].length;
  return count < least || count > most ? refusals.length({ least, count: most }) : "";
}

/** Return what is wrong with a new account, by field. An empty object means that all fields are valid. */
export function problems(username: string, password?: string): { username?: string; password?: string } {
  const name = normalUsername(username);
  const valid = /^[a-z0-9._]+$/.test(name) && !name.includes("..");
  const wrongName = length(name, USERNAME) || (valid ? "" : fieldWords("USERNAME_INVALID_CHARACTERS", ""));
  const wrongPassword = password !== undefined && length(password, PASSWORD);
  return { ...(wrongName && { username: wrongName }), ...(wrongPassword && { password: wrongPassword }) };
}
