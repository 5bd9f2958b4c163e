// The settings of the server as fields of a form: the text that each value has, and the value that a text means.
import { splitTokens } from "../../../core/text/lists.ts";
import { plainNumber } from "../../../core/text/numbers.ts";
import { fieldMs, fieldText } from "../../../core/time/fields.ts";
import { parseField } from "../../../core/time/parse.ts";
import type { consoleSettings } from "../../../i18n/consoleSettings.ts";

export type Name = keyof typeof consoleSettings.fields;
export type Value = string | number | boolean | string[] | null;

export interface Setting {
  /** Of a secret, this only says whether there is one. */
  value: Value;
  default: Value;
  secret: boolean;
  fixed: boolean;
  stored: boolean;
  at_start: boolean;
  fault: string | null;
}

export type Settings = Record<Name, Setting>;

const MEGABYTE = 1 << 20;

const unitOf = (name: Name) => (name.includes("_bytes") ? MEGABYTE : 1);

export const isNumber = (name: Name, setting: Setting): boolean => typeof setting.default === "number" || /[._](port|bytes)$/.test(name);

/** Return the text of a field. Sizes are in megabytes. */
export function textOf(name: Name, { value, secret }: Setting): string {
  if (secret || value === null) return "";
  if (typeof value === "number") return String(Number((value / unitOf(name)).toPrecision(8)));
  if (name === "backups.at" && Array.isArray(value)) return value.map((time) => fieldText("time", fieldMs("time", time))).join(", ");
  return Array.isArray(value) ? value.join(", ") : String(value);
}

/** Return the entries of a typed list. A time can contain a space, and the server rejects one that isn't readable. */
export function entriesOf(name: Name, typed: string): string[] {
  if (name !== "backups.at") return splitTokens(typed);
  return typed.split(/[,;、，]/).flatMap((entry) => parseField("time", entry, 0) ?? splitTokens(entry));
}

/** Return the value for the server, or undefined if a number is none. An empty field means the default. */
export function valueOf(name: Name, setting: Setting, typed: string): Value | undefined {
  if (setting.secret) return typed;
  if (typeof setting.default === "boolean") return typed === "true";
  if (Array.isArray(setting.default)) return entriesOf(name, typed);
  if (!typed.trim()) return null;
  if (!isNumber(name, setting)) return typed.trim();
  const plain = plainNumber(typed);
  // "1,000" and "1.000" could mean one or a thousand.
  if (!/^\d+(\.\d+|,\d\d?)?$/.test(plain) || /^[1-9]\d{0,2}\.\d00$/.test(plain)) return undefined;
  const number = Number(plain.replace(",", "."));
  return unitOf(name) === 1 ? number : Math.round(number * MEGABYTE);
}
