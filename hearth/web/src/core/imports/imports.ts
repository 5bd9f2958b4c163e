// Imports as the console's calls describe them, and the form in which their pages show times and losses.
import { language } from "../../i18n/index.ts";
import type { Id } from "../api/types.ts";

export type SourceKind = "discord" | "dce" | "slack" | "hearth";
export type Step = "start" | "pause" | "resume" | "finish" | "undo" | "discard";
export type State = "checking" | "checked" | "failed" | "running" | "paused" | "stopped" | "following" | "done" | "undoing" | "undone";

export const COUNTED = ["messages", "files", "channels", "threads", "members", "roles", "emojis", "stickers"] as const;
export type Counts = Record<(typeof COUNTED)[number] | "file_bytes", number>;

/** Something that was left out, or the cause of a stop. `text` is the English sentence of `reason`. */
export interface Reason {
  reason: string;
  text: string;
  subject: string;
  count: number;
}

/** A retention rule that will erase imported history. */
export interface Warning extends Reason {
  message_days: number | null;
  file_days: number | null;
}

export interface Check {
  counts: Counts;
  /** False if the numbers of messages and files are estimates. */
  exact: boolean;
  /** True if an earlier import created the community. */
  again: boolean;
  duration_s: number;
  needed_bytes: number;
  free_bytes: number | null;
  closed_channels: { id: Id; name: string }[];
  losses: Reason[];
}

export interface Import {
  id: Id;
  state: State;
  /** The steps that are possible now. */
  steps: Step[];
  kind: SourceKind;
  path: string;
  /** The other Hearth that a bot reads, in place of Discord. */
  address: string | null;
  guild_id: Id | null;
  name: string;
  owner_id: Id | null;
  follow: boolean;
  check: Check | null;
  warnings?: Warning[];
  phase: "" | "structure" | "members" | "threads" | "messages";
  channel: string;
  percent: number;
  remaining_s: number | null;
  done: Counts;
  losses: Reason[];
  problem: Reason | null;
  created_at: string;
  started_at: string | null;
  fetched_at: string | null;
}

export interface Bot {
  name: string;
  invite_url: string;
  administrator_invite_url: string;
  missing_intents: string[];
  communities: { id: Id; name: string; members: number | null; administrator: boolean; lacks: string[] }[];
}

/** Return the pause between two looks at an import, or 0 if only an operator's step changes it. */
export function lookEveryMs(state: State): number {
  return state === "following" ? 5000 : ["checking", "running", "undoing"].includes(state) ? 700 : 0;
}

/** Return an estimate of a time, such as "3 minutes". It is never less than a minute. */
export function roughly(seconds: number): string {
  const minutes = Math.max(1, Math.round(seconds / 60));
  const [unit, count] = minutes < 90 ? ["minute", minutes] : minutes < 48 * 60 ? ["hour", minutes / 60] : ["day", minutes / 1440];
  return new Intl.NumberFormat(language, { style: "unit", unit, unitDisplay: "long" }).format(Math.round(count));
}

/** Return one entry for each reason, with its total and the losses that name a subject. The largest total is first. */
export function byReason(losses: Reason[]): (Reason & { named: Reason[] })[] {
  const found = new Map<string, Reason & { named: Reason[] }>();
  for (const loss of losses) {
    const sum = found.get(loss.reason) ?? { ...loss, subject: "", count: 0, named: [] };
    found.set(loss.reason, sum);
    sum.count += loss.count;
    if (loss.subject) sum.named.push(loss);
  }
  return [...found.values()].sort((a, b) => b.count - a.count);
}
