// Compares the client of this page with the server's.
import { renewWorker } from "./worker.ts";

export { serverPage } from "../../api/page.ts";

const ASSETS = 'script[src^="/assets/"], link[rel=stylesheet][href^="/assets/"]';

/** Return a name for the client in the server's `page`, or null if this page runs the same client. */
export async function newerClient(page: string): Promise<string | null> {
  const first = /src="(\/assets\/[^"]+\.js)"/.exec(page)?.[1];
  const mine = [...document.querySelectorAll(ASSETS)].map((one) => one.getAttribute("src") ?? one.getAttribute("href") ?? "");
  // A page may use only the bucket that its policy names.
  const bucket = /<meta name="bucket" content="([^"]*)">/.exec(page)?.[1] ?? "";
  const mayUse = !bucket || bucket === document.querySelector("meta[name=bucket]")?.getAttribute("content");
  if (!first || (mayUse && mine.every((name) => page.includes(name)))) return null;
  // The service worker gets the new client first, so that it cannot open the old one again.
  await renewWorker().catch(() => {});
  return first + bucket;
}
