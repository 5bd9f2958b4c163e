// Pairing, listing and revoking the account's voice remotes.
import { request } from "../../../api/client.ts";
import { requestOnce } from "../../../api/remotes.ts";
import type { Id } from "../../../core/api/types.ts";
import { serverNow } from "../../../core/time/serverClock.ts";
import { publicOrigin } from "../../../store/shell/origins.ts";

export interface Remote {
  id: Id;
  name: string;
  created_at: string;
  auth_session_id_hash: string;
  mobile: boolean;
  sets_activity: boolean;
}

export interface Pairing {
  id: Id;
  code: string;
  link: string;
  qrCode: string;
  expiresAt: number;
  /** The page that installs the server's private CA, if it has one. */
  trustUrl: string | undefined;
}

export type Downloads = Partial<Record<"windows-amd64" | "linux-amd64" | "linux-arm64" | "licenses", string>>;

export const listRemotes = (): Promise<Remote[]> => request("GET", "/voice/remotes");

export const removeRemote = (id: Id): Promise<void> => request("DELETE", `/voice/remotes/${id}`);

export const listDownloads = (): Promise<Downloads> => requestOnce<Downloads>("/companion/").catch(() => ({}));

const findAuthority = () => requestOnce<{ url: string; fingerprint: string } | null>("/trust/facts");

/** Return the page that installs the server's private CA, if it has one. */
export const findTrustUrl = async (): Promise<string | undefined> => (await findAuthority())?.url;

export async function startPairing(): Promise<Pairing> {
  const [created, authority] = await Promise.all([
    request<{ id: Id; code: string; url: string; qr_code: string; expires_in: number }>("POST", "/voice/remote-codes", { body: { origin: publicOrigin() } }),
    findAuthority(),
  ]);
  // The companion can't see the browser's certificates, so the link tells it which CA to trust.
  const link = authority ? `${created.url}&ca=${authority.fingerprint.replaceAll(":", "")}` : created.url;
  return { id: created.id, code: created.code, link, qrCode: created.qr_code, expiresAt: serverNow() + created.expires_in * 1000, trustUrl: authority?.url };
}
