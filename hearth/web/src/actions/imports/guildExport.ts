// The export of a whole community, for its owner.
import { request } from "../../api/client.ts";
import type { Id } from "../../core/api/types.ts";

export interface GuildExport {
  status: "running" | "failed" | "completed";
  created_at: string;
  expires_at: string;
  messages: number;
  files: number;
  /** From 0 to 1. */
  progress: number;
  size_bytes: number | null;
  /** A signed path that is valid for a few minutes. */
  download_url: string | null;
  /** Time until the next export is possible. */
  wait_s: number;
}

/** Return the last export, as long as the server keeps it. */
export const lastGuildExport = (guildId: Id): Promise<GuildExport | null> => request("GET", `/guilds/${guildId}/export`);

/** Start an export. If it is too early for another one, `tooEarly` turns the seconds to wait into the error's text. */
export function startGuildExport(guildId: Id, password: string, tooEarly: (seconds: number) => string): Promise<GuildExport> {
  const limited = (seconds: number) => {
    throw new Error(tooEarly(seconds));
  };
  return request("POST", `/guilds/${guildId}/export`, { body: { password }, limited });
}
