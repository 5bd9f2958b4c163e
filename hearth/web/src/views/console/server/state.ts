// The state of the running server, which its pages in the console load again every few seconds.
import { createEffect, createMemo, on, onCleanup } from "solid-js";
import { createStore, reconcile } from "solid-js/store";
import { consoleCall } from "../../../actions/console/console.ts";
import { consoleServer as text } from "../../../i18n/consoleServer.ts";
import type { ServerAlert, TakeOver } from "../../../store/console/serverAlerts.ts";
import { say } from "../../../ui/toast.tsx";
import { type Call, createCall } from "../calls.ts";

export type TaskName = "doctor" | "voice" | "mail" | "renew" | "look" | "upgrade" | "restart" | "check" | "compact" | "search" | "stats" | "backup" | "backup_test" | "take_over" | "delete_backups";

/** The steps of restores and rollbacks. They are tasks too. */
export type Step = "find" | "test_key" | "prepare" | "restore" | "discard" | "rollback" | "delete_kept";

export interface Finding {
  check: string;
  state: "ok" | "warning" | "trouble";
  text: string;
  todo: string;
  take_over?: TakeOver;
  advice?: string;
}

export interface Task {
  started_at: string;
  ended_at: string | null;
  findings: Finding[];
  value: unknown;
}

export interface Backup {
  name: string;
  made_at: string;
  archive: { size: number };
  file_bytes: number;
  damaged: number;
  tested_at: string | null;
  faults: string[];
  archive_damaged: boolean;
}

/** A backup that is fetched and verified. */
export interface Prepared {
  id: string;
  backup: string;
  made_at: string;
  counts: { messages: number; users: number; blobs: number };
  operators: string[];
  damaged_files: number;
  damaged_messages: number;
  has_retention_rules?: boolean;
  other_server: boolean;
  new_place: boolean;
  authors_return: boolean;
}

export interface ServerState {
  version: string;
  alerts: ServerAlert[];
  tasks: Partial<Record<TaskName | Step, Task>>;
  rooms: { guild: string | null; channel: string | null; people: number }[];
  search_ready: boolean;
  can_confirm_data: boolean;
  can_confirm_clock: boolean;
  machine: {
    started_at: string;
    cluster: boolean;
    /** Settings that count from the next start on. */
    waiting: string[];
    backups: { place: string | null; running: boolean; next_at: string | null; kept: Backup[]; local?: Backup[]; makes_local?: boolean; external?: boolean };
    certificate: {
      source: "none" | "files" | "acme" | "own";
      origin: string;
      names: string[];
      ends_at: string | null;
      renews_at: string | null;
      failure: Finding | null;
      failed_at: string | null;
    };
    updates: {
      suggested_url: string | null;
      looks: boolean;
      looked_at: string | null;
      failure: string | null;
      newer: string | null;
      can_install: boolean;
      steps: string;
      rollback_version: string | null;
      rollback_until: string | null;
      rollback_since: string | null;
      can_roll_back: boolean;
      rollback_unsupported?: string[];
      commit?: string | null;
      data_format?: number;
      notes?: string[];
    };
    recovery: {
      obstacle: string | null;
      prepared: Prepared | null;
      kept: string[];
      last: { at: string; backup: string; version: string; failure: string; returned: string[]; returned_count: number; authors_returned: boolean; log_lost: boolean; settings_lost: boolean } | null;
    };
    voice_processes: { process: string; port: number; peers: number; lag_s: number; resident_bytes: number; restarts: number; video_bitrate?: number; upload_limit?: number }[];
    nodes: ClusterNode[];
  };
}

export interface ClusterNode {
  name: string;
  coordinator: boolean;
  partitions: number;
  /** Null if the node doesn't respond. */
  load: { roles: string[]; sessions: number; leader_cpu: number; writes_per_s: number } | null;
}

export interface Server extends Call<ServerState> {
  /** Start a task, unless it runs. */
  start: (name: TaskName, more?: object) => Promise<void>;
  /** Start a step of a restore or a rollback. */
  recover: (step: Step, more?: object) => Promise<void>;
}

/** Time between two loads, and the same while a task runs. */
const CALM_MS = 4000;
const BUSY_MS = 1000;

/** Load a value again after a pause, for as long as the page is visible. */
export function keepLoading(call: Call<unknown>, pauseMs: () => number): void {
  let timer: ReturnType<typeof setTimeout> | undefined;
  const later = () => {
    clearTimeout(timer);
    if (!call.loading()) timer = setTimeout(() => (document.hidden ? later() : void call.reload()), pauseMs());
  };
  createEffect(on(call.loading, later));
  onCleanup(() => clearTimeout(timer));
}

export function createServer(): Server {
  const call = createCall<ServerState>("show_server");
  // Unchanged parts keep their elements, and so their focus.
  const [kept, keep] = createStore<{ state?: ServerState }>({});
  createEffect(on(call.value, (state) => keep(reconcile({ state }, { key: null, merge: true }))));
  const isBusy = () => Object.values(kept.state?.tasks ?? {}).some((task) => !task.ended_at);
  keepLoading(call, () => (isBusy() ? BUSY_MS : CALM_MS));
  const started = createMemo(() => kept.state?.machine.started_at);
  createEffect(on(started, (_, before) => before && say(text.restart.done)));
  return {
    ...call,
    value: () => kept.state,
    error: () => (call.error() && kept.state && isBusy() ? text.away : call.error()),
    start: (name, more) => consoleCall("start_task", { name, ...more }).then(call.reload),
    recover: (step, more) => consoleCall("start_recovery", { step, ...more }).then(call.reload),
  };
}
