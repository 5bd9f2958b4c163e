// Retention rules as the API has them, and how several of them combine.
import { createdMs } from "../../api/snowflake.ts";
import type { Message } from "../../api/types.ts";

export type Level = "server" | "guild" | "channel";
export type AgeField = "message_days" | "file_days" | "audit_log_days";
export type Limits = Record<AgeField, number | null> & { keep_pins: boolean; include_dms: boolean; exempt?: boolean };
export type Rule = Limits & { level: Level; starts_at: string | null };
export type Preview = { messages: number; files: number; file_bytes: number; audit_log_entries: number; partial: boolean };

/** Return the shortest ages. Files have one only if they go before their messages. */
export function strictest(rules: Limits[]): { messages: number | null; files: number | null } {
  const shortest = (field: AgeField) => Math.min(...rules.map((rule) => rule[field] ?? Infinity));
  const [messages, files] = [shortest("message_days"), shortest("file_days")];
  return { messages: messages < Infinity ? messages : null, files: files < messages ? files : null };
}

export const DAY_MS = 86_400_000;

/** Return what the rules leave of a message at a time: all of it, its text, or nothing. */
export function afterRetention(message: Message, rules: Rule[], nowMs: number): Message | undefined {
  const started = rules.filter((rule) => !rule.starts_at || Date.parse(rule.starts_at) <= nowMs);
  const { messages, files } = strictest(started.filter((rule) => !(rule.keep_pins && message.pinned)));
  const sentMs = createdMs(message.id);
  const changedMs = message.edited_timestamp ? Date.parse(message.edited_timestamp) : sentMs;
  if (messages && changedMs + messages * DAY_MS < nowMs) return undefined;
  return files && sentMs + files * DAY_MS < nowMs && message.attachments.length ? { ...message, attachments: [] } : message;
}
