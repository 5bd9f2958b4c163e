// Compares the client of this page with the server's.
import type { WebClient } from "../../store/users/session.ts";
import { serverPage } from "../../api/page.ts";
import { afterCrowd, connection } from "../users/session.ts";
import { renewWorker } from "./worker.ts";

export { serverPage };

const ASSETS = 'script[src^="/assets/"], link[rel=stylesheet][href^="/assets/"]';

/** Return whether this page runs the server's client. */
export function runsClient({ assets, bucket }: WebClient): boolean {
  const mine = [...document.querySelectorAll(ASSETS)].map((one) => one.getAttribute("src") ?? one.getAttribute("href") ?? "");
  // A page may use only the bucket that its policy names.
  const mayUse = !bucket || bucket === document.querySelector("meta[name=bucket]")?.getAttribute("content");
  return mayUse && mine.every((name) => assets.includes(name));
}

/** Return a name for the client in the server's `page`, or null if this page runs the same client. */
export function otherClient(page: string): string | null {
  const first = /src="(\/assets\/[^"]+\.js)"/.exec(page)?.[1];
  const assets = page.match(/\/assets\/[\w./-]+/g) ?? [];
  const bucket = /<meta name="bucket" content="([^"]*)">/.exec(page)?.[1] ?? "";
  return !first || runsClient({ assets, bucket }) ? null : first + bucket;
}

/** Like `otherClient`, but also download that client. */
export async function newerClient(page: string): Promise<string | null> {
  const name = otherClient(page);
  // The service worker gets the new client first, so that it cannot open the old one again.
  if (name) await renewWorker().catch(() => {});
  return name;
}

/** Return the server's page after a restart's crowd. If it has another client, wait for this page's turn to download it. */
export async function pageInTurn(): Promise<string> {
  const page = await afterCrowd(serverPage);
  if (!otherClient(page)) return page;
  await connection?.waitForTurn("download");
  // That can take minutes, in which the server may have changed again.
  return serverPage();
}
