// The words for backups that wait for a take-over of their place. They replace the server's, which name a command.
import { serverAlerts } from "../../i18n/serverAlerts.ts";
import type { TakeOver } from "../../store/console/serverAlerts.ts";

export function takeOverWords(about: { take_over?: TakeOver | null }): { title: string; text: string } | undefined {
  const all = { other_copy: serverAlerts.takeOver, owner_missing: serverAlerts.ownerMissing, backups_missing: serverAlerts.backupsMissing };
  return about.take_over ? all[about.take_over] : undefined;
}
