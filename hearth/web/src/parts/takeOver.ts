// The alert that a restored server always gets: the place of its backups still belongs to the old machine.
import type { ServerAlert } from "../store/serverAlerts.ts";

export const awaitsTakeOver = (alert: ServerAlert): boolean => alert.remedy.includes("--take-over") && /Another copy/.test(alert.text);
