// The newest audit log entry that arrived. An open audit log shows it on top.
import { createSignal } from "solid-js";
import type { AuditEntry, Id } from "../../core/api/types.ts";
import type { Reducers } from "../events.ts";

type Told = AuditEntry & { guild_id: Id };

const [lastAudit, setLastAudit] = createSignal<Told | null>(null);
export { lastAudit };

export const reducers: Reducers = {
  GUILD_AUDIT_LOG_ENTRY_CREATE: (d: Told) => void setLastAudit(d),
};
