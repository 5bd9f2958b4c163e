// Lengths of time and sizes of files, in the reader's language.
import { common } from "../../i18n/common.ts";
import { language } from "../../i18n/index.ts";

const UNITS = [
  ["hour", 3600],
  ["minute", 60],
  ["second", 1],
] as const;

/** Return a number of seconds in the largest unit that says it exactly, such as "5 minutes" or "90 seconds". */
export function duration(seconds: number): string {
  const [unit, size] = UNITS.find(([, each]) => seconds >= each && seconds % each === 0) ?? ["second", 1];
  return new Intl.NumberFormat(language, { style: "unit", unit, unitDisplay: "long" }).format(seconds / size);
}

/** Return a time that counts down, such as "0:07" or "1:02:07". */
export function countdown(seconds: number): string {
  const two = (number: number) => String(Math.floor(number) % 60).padStart(2, "0");
  const hours = Math.floor(seconds / 3600);
  return `${hours ? `${hours}:${two(seconds / 60)}` : Math.floor(seconds / 60)}:${two(seconds)}`;
}

/** Return a file's size, such as "1.5 MB". */
export function bytes(size: number): string {
  const units = Object.values(common.sizeUnits);
  let [at, left] = [0, size];
  while (left >= 1024 && at < units.length - 1) {
    left /= 1024;
    at += 1;
  }
  const digits = left < 10 && at > 0 ? 1 : 0;
  return `${new Intl.NumberFormat(language, { minimumFractionDigits: digits, maximumFractionDigits: digits }).format(left)} ${units[at]}`;
}
