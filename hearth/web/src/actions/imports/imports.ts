// The console's calls about imports.
import type { Bot, Import, SourceKind, Step } from "../../core/imports/imports.ts";
import type { Id } from "../../core/api/types.ts";
import { consoleCall } from "../console/console.ts";

/** The source may answer slowly, or ask the server to wait. */
const OUTSIDE = { timeoutMs: 120_000 };

export const describeBot = (token: string, address?: string): Promise<Bot> => consoleCall("describe_import_bot", { token, address }, OUTSIDE);

/** Start the check of a source. The import that it returns is still checking. */
export function checkImport(source: { kind: SourceKind; path?: string; token?: string; address?: string; guild_id?: Id | null }): Promise<Import> {
  return consoleCall("check_import", source);
}

export interface StepOptions {
  owner?: string;
  follow?: boolean;
  open_channels?: boolean;
  token?: string;
}

export const steerImport = (id: Id, step: Step, options: StepOptions = {}): Promise<Import> => consoleCall("steer_import", { id, step, ...options });

/** Return the numbers of members and messages that an undo would delete besides the imported ones. */
export const previewUndo = (id: Id): Promise<{ members: number; messages: number; exact: boolean }> => consoleCall("preview_import_undo", { id }, OUTSIDE);
