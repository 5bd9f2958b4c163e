// The service worker of this browser. It opens the client without a server, and receives pushes.
import { common } from "../../i18n/common.ts";
import { language } from "../../i18n/index.ts";
import type { KeyState } from "../../core/e2ee/types.ts";
import { KEY_STATES, readAll } from "../../store/shell/kept.ts";

/** The worker loads only the translation that its URL names, and the cryptography only for a browser with a DM key. */
function workerUrl(): string {
  if (Object.values(readAll<KeyState>(KEY_STATES)).some(({ dmKey }) => dmKey)) return `/sw.js?${language}&e2ee`;
  return language === "en" ? "/sw.js" : `/sw.js?${language}`;
}

interface Policy {
  createScriptURL(url: string): string;
}

let policy: Policy | undefined;

function register(): Promise<ServiceWorkerRegistration> {
  const rules = { createScriptURL: workerUrl };
  policy ??= (window.trustedTypes?.createPolicy("hearth-url", rules) as Policy | undefined) ?? rules;
  return navigator.serviceWorker.register(policy.createScriptURL(workerUrl()));
}

/** Wait for the end of a worker's installation, and return whether it succeeded. */
function hasInstalled(next: ServiceWorker): Promise<boolean> {
  return new Promise((done) => {
    next.addEventListener("statechange", () => {
      if (next.state === "activated") done(true);
      if (next.state === "redundant") done(false);
    });
  });
}

/** Install the service worker. One failed download rejects this, and the browser doesn't try again by itself. */
export async function installWorker(): Promise<void> {
  const { installing } = await register();
  if (installing && !(await hasInstalled(installing))) throw new Error(common.loadFailed);
}

/** Start the service worker, or the new version after an update of the server. */
export async function startWorker(): Promise<ServiceWorkerRegistration> {
  await register();
  return await navigator.serviceWorker.ready;
}

/** Let the service worker follow an update of the server. Ends when it has all files of the new client. */
export async function renewWorker(): Promise<void> {
  const here = await worker();
  await here?.update();
  const next = here?.installing;
  if (next) await hasInstalled(next);
}

/** Return the running service worker, or null. */
export async function worker(): Promise<ServiceWorkerRegistration | null> {
  return (await navigator.serviceWorker?.getRegistration().catch(() => undefined)) ?? null;
}
