// Compares the client of this page with the server's.
import type { WebClient } from "../../store/users/session.ts";
import { renewWorker } from "./worker.ts";

export { serverPage } from "../../api/page.ts";

const ASSETS = 'script[src^="/assets/"], link[rel=stylesheet][href^="/assets/"]';

/** Return whether this page runs the server's client. */
export function runsClient({ assets, bucket }: WebClient): boolean {
  const mine = [...document.querySelectorAll(ASSETS)].map((one) => one.getAttribute("src") ?? one.getAttribute("href") ?? "");
  // A page may use only the bucket that its policy names.
  const mayUse = !bucket || bucket === document.querySelector("meta[name=bucket]")?.getAttribute("content");
  return mayUse && mine.every((name) => assets.includes(name));
}

/** Return a name for the client in the server's `page`, or null if this page runs the same client. */
export async function newerClient(page: string): Promise<string | null> {
  const first = /src="(\/assets\/[^"]+\.js)"/.exec(page)?.[1];
  const assets = page.match(/\/assets\/[\w./-]+/g) ?? [];
  const bucket = /<meta name="bucket" content="([^"]*)">/.exec(page)?.[1] ?? "";
  if (!first || runsClient({ assets, bucket })) return null;
  // The service worker gets the new client first, so that it cannot open the old one again.
  await renewWorker().catch(() => {});
  return first + bucket;
}
