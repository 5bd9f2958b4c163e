// Reads the activities of a presence. The server relays them as their sender wrote them, so no field is trusted.
import type { Activity } from "../api/types.ts";

const CUSTOM_STATUS = 4;
/** Indexed by Discord's activity type. */
const KINDS = ["playing", "streaming", "listening", "watching", undefined, "competing"] as const;
const MAX_TEXT_LENGTH = 128;
/** Smaller timestamps are in seconds, which some libraries send. */
const MIN_TIMESTAMP_MS = 1e11;
const MAX_TIMESTAMP_MS = 1e13;

export interface RichActivity {
  kind: NonNullable<(typeof KINDS)[number]>;
  name: string;
  details?: string;
  state?: string;
  streamUrl?: string;
  startedMs?: number;
}

function fieldsOf(value: unknown): Record<string, unknown> {
  return typeof value === "object" && value ? (value as Record<string, unknown>) : {};
}

function readText(value: unknown): string | undefined {
  if (typeof value !== "string") return undefined;
  return Array.from(value.trim()).slice(0, MAX_TEXT_LENGTH).join("") || undefined;
}

function readTimestamp(value: unknown): number | undefined {
  if (typeof value !== "number" || value <= 0 || value > MAX_TIMESTAMP_MS) return undefined;
  return value < MIN_TIMESTAMP_MS ? value * 1000 : value;
}

function readUrl(value: unknown): string | undefined {
  return typeof value === "string" && /^https?:\/\//.test(value) && URL.canParse(value) ? value : undefined;
}

function readEmoji(value: unknown): Activity["emoji"] {
  const fields = fieldsOf(value);
  const id = readText(fields.id)?.match(/^\d+$/)?.[0];
  const name = readText(fields.name) ?? null;
  return id || name ? { id, name, animated: fields.animated === true } : undefined;
}

export function readCustomStatus(activities: unknown[] = []): Activity | undefined {
  return activities
    .map(fieldsOf)
    .filter((fields) => fields.type === CUSTOM_STATUS)
    .map((fields) => ({ type: CUSTOM_STATUS, state: readText(fields.state), emoji: readEmoji(fields.emoji) }))
    .find((status) => status.state || status.emoji);
}

/** Return all activities but the custom status. One that several sessions report appears once. */
export function readActivities(activities: unknown[] = []): RichActivity[] {
  const unique = new Map<string, RichActivity>();
  for (const fields of activities.map(fieldsOf)) {
    const kind = KINDS[typeof fields.type === "number" ? fields.type : 0];
    const name = readText(fields.name);
    if (!kind || !name) continue;
    unique.set(`${kind} ${name}`, {
      kind,
      name,
      details: readText(fields.details),
      state: readText(fields.state),
      streamUrl: kind === "streaming" ? readUrl(fields.url) : undefined,
      startedMs: readTimestamp(fieldsOf(fields.timestamps).start),
    });
  }
  return [...unique.values()];
}
