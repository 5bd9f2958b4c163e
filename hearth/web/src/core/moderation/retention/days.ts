// The ages that the retention editor accepts.
import { plainNumber } from "../../text/numbers.ts";
import type { AgeField } from "./rules.ts";

export const MAX_DAYS = 36_500;
export const MIN_DAYS: Record<AgeField, number> = { message_days: 1, file_days: 1, audit_log_days: 30 };

/** Return the days in a field: null for forever, and undefined for anything but a plain number in range. */
export function parseDays(field: AgeField, input: string): number | null | undefined {
  const text = plainNumber(input);
  if (!text) return null;
  return /^\d+$/.test(text) && Number(text) >= MIN_DAYS[field] && Number(text) <= MAX_DAYS ? Number(text) : undefined;
}
