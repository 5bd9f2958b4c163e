// Content that other apps share with Hearth. The service worker keeps it until the person has chosen a channel.
import { ROOM } from "../shell/room.ts";

/** The address of `share_target` in the manifest. */
export const SHARE = "/share";

const CACHE = "hearth.shared";

export interface Shared {
  text: string;
  files: File[];
}

/** Keep a request of the share sheet. A newer one replaces it. */
export async function keepShared(request: Request): Promise<void> {
  const kept = await caches.open(CACHE);
  const headers = { "Content-Type": request.headers.get("Content-Type") ?? "" };
  // If the device has no room for the files, a mark tells the page.
  const full = () => kept.put(SHARE, new Response(null, { status: 507 }));
  const body = await request.blob();
  await (body.size > ROOM.shared ? full() : kept.put(SHARE, new Response(body, { headers })).catch(full));
}

/** Return what was shared, null for nothing, or "full" if the device had no room for it. */
export async function readShared(): Promise<Shared | "full" | null> {
  if (!("caches" in globalThis) || !(await caches.has(CACHE))) return null;
  const found = await (await caches.open(CACHE)).match(SHARE);
  if (!found) return null;
  if (!found.ok) return "full";
  const form = await found.formData();
  const word = (name: string) => String(form.get(name) ?? "").trim();
  const files = form.getAll("files").filter((one): one is File => one instanceof File && (one.size > 0 || one.name !== ""));
  return { text: textOf(word("title"), word("text"), word("url")), files };
}

export async function dropShared(): Promise<void> {
  if ("caches" in globalThis) await caches.delete(CACHE);
}

/** Return the text of a draft. The title of a page is left out, because the preview of its link shows it. */
export function textOf(title: string, text: string, url: string): string {
  const rest = [text, text.includes(url) ? "" : url].filter(Boolean).join("\n");
  const alone = /^https?:\/\/\S+$/.test(rest);
  return alone || rest.includes(title) ? rest : [title, rest].filter(Boolean).join("\n");
}
