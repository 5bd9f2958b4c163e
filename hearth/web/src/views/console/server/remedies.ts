// The buttons of each alert: they solve the problem, or lead to the form that does.
import type { consoleServer } from "../../../i18n/consoleServer.ts";
import type { Finding, ServerState, TaskName } from "./state.ts";

/** The steps for a problem that needs access to the machine. `manual` is a file of docs/ with its section. */
export type Guide = { guide: keyof typeof consoleServer.guides; manual: string };

export type Remedy = { words: keyof typeof consoleServer.remedies; when?: (state: ServerState) => boolean } & ({ task: TaskName } | { page: string } | { confirm: "data" | "clock" } | Guide);

const disk: Remedy[] = [
  { words: "storage", page: "storage" },
  { words: "limits", page: "settings/files" },
];
const backups: Remedy = { words: "backups", page: "backups" };
const mail: Remedy = { words: "mail", page: "mail" };
const checks: Remedy = { words: "checks", page: "checks" };

/** By the key of the alert. `tests/unit/console/test_remedies.py` demands a row for each key of the server. */
const OF_ALERT: Record<string, Remedy[]> = {
  "database": [checks],
  "cassandra": [checks],
  "valkey": [checks],
  "sso": [checks],
  "proxy": [],
  "cluster-node": [checks],
  "voice-addresses": [{ words: "voice", page: "voice" }],
  "update-off": [{ words: "updates", page: "updates" }],
  "disk-low": disk,
  "disk-full": disk,
  "disk-missing": [checks],
  "backup": [{ words: "backup", task: "backup" }, backups],
  "backup-test": [{ words: "backupTest", task: "backup_test" }, backups],
  "backup-place": [{ words: "backup", task: "backup" }, backups],
  "backup-gap": [checks, backups],
  "backup-off": [{ words: "setUp", page: "backups" }],
  "backup-local": [backups, { words: "storage", page: "storage" }, checks],
  "backup-offsite": [{ words: "setUp", page: "backups" }],
  "certificate": [
    { words: "renew", task: "renew", when: (state) => state.machine.certificate.renews_at !== null },
    { words: "certificate", page: "certificate" },
  ],
  "update": [{ words: "updates", page: "updates" }],
  "import": [{ words: "imports", page: "imports" }],
  "direct-reports": [{ words: "reports", page: "reports" }],
  "retention": [{ words: "retention", page: "retention" }],
  "public-archive": [],
  "restore": [],
  "restore-restrictions": [backups],
  "restore-settings": [{ words: "settings", page: "settings" }],
  "other-copy": [{ words: "confirmData", confirm: "data", when: (state) => state.can_confirm_data }],
  "passkey-domain": [{ words: "people", page: "people" }],
  "undo-period": [{ words: "settings", page: "settings" }],
  "expiry-clock": [
    { words: "confirmClock", confirm: "clock", when: (state) => state.can_confirm_clock },
    { words: "guide", guide: "clock", manual: "operate/deletion.md#wrong-clocks-and-downtime" },
  ],
  "orphaned-messages": [{ words: "guide", guide: "orphans", manual: "operate/restore.md#orphaned-messages" }],
  "background-task": [checks, { words: "updates", page: "updates" }],
  "compaction": [{ words: "compact", task: "compact" }, checks],
  "damage": [checks],
  "damaged-rule": [checks],
  "file-move": [checks],
  "mail": [mail],
  "push-google": [mail, checks],
  "push-mozilla": [mail, checks],
  "push-apple": [mail, checks],
  "push-microsoft": [mail, checks],
  "push-firebase": [mail, checks],
  "push-local": [mail, checks],
  "bucket-read": [checks],
  "bucket-write": [checks],
  "bucket-list": [checks],
  "bucket-delete": [checks],
};

const steps = (guide: Guide["guide"], manual: string): Remedy => ({ words: "guide", guide, manual });

/**
 * Findings with other buttons than their check, by the name of their advice. With `replaces`, the button leads to a form
 * that does the same, so the advice is hidden. `tests/unit/console/test_remedies.py` demands that the server gives each advice.
 */
const OF_ADVICE: { advice: string; remedy: Remedy; replaces?: true }[] = [
  { advice: "listen", remedy: steps("listen", "reference/configuration.md#listen") },
  { advice: "mail", remedy: { words: "mail", page: "mail" }, replaces: true },
  { advice: "contact", remedy: { words: "mail", page: "mail" }, replaces: true },
  { advice: "backups", remedy: { words: "setUp", page: "backups" }, replaces: true },
];

/** By the check of `hearth doctor`. `tests/unit/console/test_remedies.py` demands a row for each check. */
const OF_CHECK: Record<string, Remedy[]> = {
  alerts: [{ words: "overview", page: "overview" }],
  operators: [{ words: "people", page: "people" }],
  passkeys: [{ words: "people", page: "people" }],
  certificate: [{ words: "certificate", page: "certificate" }],
  disk: [{ words: "storage", page: "storage" }],
  mail: [{ words: "mail", page: "mail" }],
  push: [{ words: "mail", page: "mail" }],
  voice: [{ words: "voice", page: "voice" }],
  backups: [backups],
  versions: [{ words: "updates", page: "updates" }],
  server: [{ words: "restart", task: "restart", when: (state) => !state.machine.cluster }, steps("server", "operate/troubleshooting.md#troubleshooting")],
  ports: [steps("ports", "reference/configuration.md#http")],
  network: [steps("network", "install/tunnels.md#diagnose-the-connection")],
  clock: [steps("clock", "operate/troubleshooting.md#messages-are-dated-in-the-future")],
  memory: [steps("memory", "scale/index.md#capacity-planning")],
  database: [steps("database", "scale/postgresql.md#outages")],
  messages: [steps("messages", "scale/cassandra.md#outages")],
  counters: [steps("counters", "scale/valkey.md#failover-and-outages")],
  cluster: [steps("cluster", "scale/cluster-operations.md#failover")],
  files: [steps("files", "scale/object-storage.md#outages")],
  gifs: [steps("gifs", "operate/link-previews.md#gif-search")],
  sso: [steps("sso", "operate/sso.md#single-sign-on")],
};

/** Return the buttons of an alert. That of a newer server leads to the checks. */
export const remediesOf = (key: string): Remedy[] => OF_ALERT[key] ?? [checks];

const rowOf = (finding: Finding) => OF_ADVICE.find((row) => row.advice === finding.advice);

/** Return the buttons of a failed check. */
export function remediesOfCheck(finding: Finding): Remedy[] {
  const row = rowOf(finding);
  return row ? [row.remedy] : (OF_CHECK[finding.check] ?? []);
}

/** Whether the button of a finding leads to a form that does what its advice says. */
export const hasForm = (finding: Finding): boolean => Boolean(rowOf(finding)?.replaces);
