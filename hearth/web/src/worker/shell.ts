// Opens the client without a server: keeps its files, and answers with them if the server does not.
//
// The server's answer always comes first for a page, so an updated server shows its new client at once. Names of
// scripts, styles and fonts contain a hash of their content, so a kept copy is as good as the server's. Pictures
// never change either. Pages keep some of them (actions/messages/media/pictures.ts).
import { isLoginStatus, LOGIN_PARAMETER } from "../core/api/responder.ts";
import { precache } from "./precache.ts";
import { type FetchEvent, type Route, scope } from "./types.ts";

/** The paths of all files that the client needs, and a hash of their content. The build sets both. */
declare const SHELL: { files: string[]; translations: string[]; cryptography: string[]; version: string };
const { files, translations, cryptography, version } = SHELL;
const [language, usesEncryption] = location.search.slice(1).split("&");

const NAME = "hearth.shell.";
/** The last client stays for pages that still run it. Their later parts are no longer on the server. */
const KEPT_VERSIONS = 2;
/** Maximum wait for the server's page, if there is a kept one. */
const MOST_WAIT_MS = 5000;

/** The paths that show the client, as in `CLIENT_ROUTES` of hearth/net/rest/static.py. Everything else is the server's. */
const VIEWS = /^\/(?:$|(?:channels|claim|console|guest|invite|move|reset|settings|friends|events|template|login\/sso)(?:\/|$)|(?:login(?:\/code|\/recover)?|register|forgot|voice-check)$|oauth2\/authorize\/?$|(?:setup|trust|welcome|discover|remote)$)/;

const ROUTES: Route[] = [
  { condition: { urlPattern: { pathname: "/assets/*" } }, source: "cache" },
  { condition: { urlPattern: { pathname: "/cdn/attachments/*" }, requestDestination: "image" }, source: "fetch-event" },
  { condition: { urlPattern: { pathname: "/cdn/*" }, requestDestination: "image" }, source: "cache" },
  { condition: { urlPattern: { pathname: "/media/*" }, requestDestination: "image" }, source: "cache" },
  // The browser asks the server while the worker starts, and takes the worker's answer if that fails.
  { condition: { requestMode: "navigate", requestMethod: "GET" }, source: "race-network-and-fetch-handler" },
  {
    condition: { or: ["/api/*", "/cdn/*", "/media/*", "/upload/*", "/unsubscribe/*"].map((pathname) => ({ urlPattern: { pathname } })) },
    source: "network",
  },
];

/** Keep the files of this version. Files that an earlier version has too are not loaded again. */
async function keep(): Promise<void> {
  const mine = await caches.open(NAME + version);
  await precache(mine, "/");
  const left = [...files, ...translations.filter((file) => file.startsWith(`/assets/${language}-`))];
  if (usesEncryption) left.push(...cryptography);
  const lane = async () => {
    for (let file = left.shift(); file; file = left.shift()) await precache(mine, file);
  };
  // Three at a time: a page may be loading too, and browsers open six connections to a server.
  await Promise.all([lane(), lane(), lane()]);
}

async function clean(): Promise<void> {
  const versions = (await caches.keys()).filter((name) => name.startsWith(NAME));
  await Promise.all(versions.slice(0, -KEPT_VERSIONS).map((name) => caches.delete(name)));
}

const kept = async (path: string): Promise<Response | undefined> => (await caches.open(NAME + version)).match(path);

/** Return the server's page or, if the server does not answer, the kept one. */
async function page(event: FetchEvent): Promise<Response> {
  const asked = fetch(event.request);
  const late = new Promise<null>((done) => setTimeout(done, MOST_WAIT_MS, null));
  const answer = await Promise.race([asked.catch(() => null), late]);
  if (answer && isLoginStatus(answer)) return answer;
  // A proxy in front of a stopped server answers with an error of its own, which is 404 with Traefik.
  if (answer && answer.status < 500 && answer.status !== 404) return answer;
  const copy = await kept("/");
  if (!copy) return answer ?? asked;
  // The server's name and icon may have changed since (i18n/identity.ts).
  return new Response((await copy.text()).replace("<html", "<html data-cached"), { headers: copy.headers });
}

/** Return a kept picture, or the server's. Without a server, a large picture is the smaller copy from its message. */
async function picture({ request }: FetchEvent): Promise<Response> {
  const had = await caches.match(request.url);
  if (had) return had;
  try {
    return await fetch(request);
  } catch (error) {
    const smaller = await caches.match(request.url.replace("/cdn/", "/media/"), { ignoreSearch: true });
    if (!smaller) throw error;
    return smaller;
  }
}

scope.addEventListener("install", (event) => {
  if (!files.length) return;
  event.waitUntil(keep());
  event.waitUntil(event.addRoutes?.(ROUTES).catch(() => {}) ?? Promise.resolve());
});

scope.addEventListener("activate", (event) => {
  event.waitUntil(clean());
  // With a preload, Firefox requests each page that this worker passes on twice, which uses up a login's one-time code.
  // An earlier worker may have enabled it.
  event.waitUntil(scope.registration.navigationPreload?.disable() ?? Promise.resolve());
});

scope.addEventListener("fetch", (event) => {
  const { destination, method, mode, url } = event.request;
  const { origin, pathname, searchParams } = new URL(url);
  if (method !== "GET" || origin !== location.origin || !files.length) return;
  if (mode === "navigate") {
    // A login must reach the proxy, however slow that is.
    if (VIEWS.test(pathname) && !searchParams.has(LOGIN_PARAMETER)) event.respondWith(page(event));
  } else if (destination === "image" && /^\/(cdn|media)\//.test(pathname)) event.respondWith(picture(event));
  else if (pathname.startsWith("/assets/")) event.respondWith(caches.match(pathname).then((had) => had ?? fetch(event.request)));
  else if (files.includes(pathname)) event.respondWith(fetch(event.request).catch(async () => (await kept(pathname)) ?? Response.error()));
});
