// Reads attachments, and renews their URLs on pages that stay open for days.
import { request } from "../../../api/client.ts";
import { serverNow } from "../../../core/time/serverClock.ts";

export { type FileStatus, fileStatus, readStart } from "../../../api/attachments.ts";

export function isExpired(file: { url: string }): boolean {
  const expiry = /[?&]ex=([\da-f]+)/.exec(file.url)?.[1];
  return expiry !== undefined && parseInt(expiry, 16) * 1000 < serverNow();
}

/** Return the files with new URLs, or unchanged if the server has none. */
export async function renewUrls<T extends { url: string }>(files: T[]): Promise<T[]> {
  const body = { attachment_urls: files.map((file) => file.url) };
  type Reply = { refreshed_urls: { refreshed: string | null }[] };
  const reply = await request<Reply>("POST", "/attachments/refresh-urls", { body }).catch(() => null);
  return files.map((file, index) => {
    const url = reply?.refreshed_urls[index]?.refreshed;
    return url && url !== file.url ? { ...file, url, proxy_url: url.replace("/cdn/", "/media/") } : file;
  });
}
