// The service worker: opens the client without a server, and receives pushes while no page is open. A page
// works without it.
//
// The build turns this file into /sw.js. Browsers look for a new version at each visit, and the new version
// takes over at once.
//
// A part with requests of its own is one more import here. It adds a listener for "fetch" to `scope`, and calls
// `respondWith` for its own requests only. The browser sends all others to the server.
import "./shell.ts";
import { clicked, show, unlessStuck } from "./notices.ts";
import "./share.ts";
import { scope } from "./types.ts";

/** The path of e2ee.ts as a script of its own. The build sets it. */
declare const E2EE_SCRIPT: string;

// Only a browser with a DM key loads the cryptography. A worker can't import it later, so the page names it in the URL.
if (E2EE_SCRIPT && location.search.endsWith("&e2ee")) {
  const rules = { createScriptURL: (url: string) => url };
  scope.importScripts((scope.trustedTypes?.createPolicy("hearth-url", rules) ?? rules).createScriptURL(E2EE_SCRIPT));
}

/** Show notifications one after the other, so that an older one never replaces a newer one. */
let last: Promise<void> = Promise.resolve();
const queue = (text: string | undefined): Promise<void> => (last = unlessStuck(last).then(() => show(scope, text)));

scope.addEventListener("install", (event) => event.waitUntil(scope.skipWaiting()));
scope.addEventListener("activate", (event) => event.waitUntil(scope.clients.claim()));
scope.addEventListener("push", (event) => event.waitUntil(queue(event.data?.text())));
scope.addEventListener("notificationclick", (event) => event.waitUntil(clicked(scope, event)));
// Pages send the same body as a push, so that one notification replaces the other.
scope.addEventListener("message", (event) => event.waitUntil(queue(JSON.stringify(event.data))));
