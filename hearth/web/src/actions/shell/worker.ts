// The service worker of this browser. It opens the client without a server, and receives pushes.
import { language } from "../../i18n/index.ts";

/** The worker precaches only the translation that its URL names. */
const WORKER = language === "en" ? "/sw.js" : `/sw.js?${language}`;

interface Policy {
  createScriptURL(url: string): string;
}

let policy: Policy | undefined;

/** Start the service worker, or the new version after an update of the server. */
export async function startWorker(): Promise<ServiceWorkerRegistration> {
  const rules = { createScriptURL: () => WORKER };
  policy ??= (window.trustedTypes?.createPolicy("hearth-url", rules) as Policy | undefined) ?? rules;
  await navigator.serviceWorker.register(policy.createScriptURL(WORKER));
  return await navigator.serviceWorker.ready;
}

/** Let the service worker follow an update of the server. Ends when it has all files of the new client. */
export async function renewWorker(): Promise<void> {
  const here = await worker();
  await here?.update();
  const next = here?.installing;
  if (!next) return;
  await new Promise<void>((done) => {
    next.addEventListener("statechange", () => ["activated", "redundant"].includes(next.state) && done());
  });
}

/** Return the running service worker, or null. */
export async function worker(): Promise<ServiceWorkerRegistration | null> {
  return (await navigator.serviceWorker?.getRegistration().catch(() => undefined)) ?? null;
}
