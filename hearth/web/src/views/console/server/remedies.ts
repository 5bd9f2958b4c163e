// The buttons of each alert: they solve the problem, or lead to the form that does.
import type { consoleServer } from "../../../i18n/consoleServer.ts";
import type { ServerState, TaskName } from "./state.ts";

export type Remedy = { words: keyof typeof consoleServer.remedies; when?: (state: ServerState) => boolean } & ({ task: TaskName } | { page: string });

const disk: Remedy[] = [
  { words: "storage", page: "storage" },
  { words: "limits", page: "settings/files" },
];
const backups: Remedy = { words: "backups", page: "backups" };
const checks: Remedy = { words: "checks", page: "checks" };

/** By the key of the alert. `tests/unit/test_remedies.py` demands a row for each key of the server. */
const OF_ALERT: Record<string, Remedy[]> = {
  "disk-low": disk,
  "disk-full": disk,
  "backup": [{ words: "backup", task: "backup" }, backups],
  "backup-test": [{ words: "backupTest", task: "backup_test" }, backups],
  "backup-place": [{ words: "backup", task: "backup" }, backups],
  "backup-off": [{ words: "setUp", page: "backups" }],
  "certificate": [
    { words: "renew", task: "renew", when: (state) => state.machine.certificate.renews_at !== null },
    { words: "certificate", page: "certificate" },
  ],
  "update": [{ words: "updates", page: "updates" }],
  "import": [{ words: "imports", page: "imports" }],
  "file-move": [checks],
};

/** By the check of `hearth doctor`. */
const OF_CHECK: Record<string, Remedy> = {
  alerts: { words: "overview", page: "overview" },
  operators: { words: "people", page: "people" },
  certificate: { words: "certificate", page: "certificate" },
  disk: { words: "storage", page: "storage" },
  mail: { words: "mail", page: "mail" },
  push: { words: "mail", page: "mail" },
  voice: { words: "voice", page: "voice" },
  backups,
  versions: { words: "updates", page: "updates" },
};

/** Return the buttons of an alert. That of a newer server leads to the checks. */
export const remediesOf = (key: string): Remedy[] => OF_ALERT[key] ?? [checks];

/** Return the button that leads to the page for a failed check, if there is one. */
export const remedyOfCheck = (check: string): Remedy | undefined => OF_CHECK[check];
