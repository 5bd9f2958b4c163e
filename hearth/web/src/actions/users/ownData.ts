// The export of the own data, and the deletion of the own account.
import { request } from "../../api/client.ts";
import { download } from "../../api/download.ts";
import { eraseKeys } from "../../store/e2ee/keys.ts";
import { myId, token } from "../../store/users/session.ts";
import { logOut } from "./session.ts";

export const FAILED = 2;

export interface Export {
  status: number;
  created_at: string;
  expires_at: string;
  /** A path, once the file is ready. */
  download_url: string | null;
}

/** Return the last export, as long as the server keeps it. */
export function lastExport(): Promise<Export | null> {
  return request("GET", "/users/@me/harvest");
}

export function requestExport(): Promise<Export> {
  // The server would ask to wait for hours. The person gets its refusal instead.
  const limited = (_: number, why: Error) => {
    throw why;
  };
  return request("POST", "/users/@me/harvest", { body: {}, limited });
}

export function exportedFile(path: string): Promise<Blob> {
  return download(path, token() ?? "");
}

/** Delete the account, and everything that this browser keeps of it. */
export async function deleteAccount(password: string): Promise<void> {
  // The gateway can end the session before the response arrives.
  const user = myId();
  await request("POST", "/users/@me/delete", { body: { password } });
  await logOut(true);
  eraseKeys(user);
}

/** Disable the account until its next login. */
export async function disableAccount(password: string): Promise<void> {
  await request("POST", "/users/@me/disable", { body: { password } });
  await logOut(true);
}
