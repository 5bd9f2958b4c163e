// The kinds of places for backups.
import type { Name } from "./fields.ts";

/** The settings of each kind of place, besides its address. */
export const ACCESS = {
  folder: [],
  s3: ["backups.s3_endpoint", "backups.s3_region", "backups.s3_key_id", "backups.s3_secret"],
  sftp: ["backups.sftp_password", "backups.sftp_host_keys"],
} satisfies Record<string, Name[]>;

export type Kind = keyof typeof ACCESS;

export const KINDS = Object.keys(ACCESS) as Kind[];
