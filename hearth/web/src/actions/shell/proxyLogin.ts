// Notices when a proxy in front of the server wants a new login, and leads there.
//
// Neither a failed WebSocket nor one refused request tells that. The response for the page does.
import { newKey } from "../../api/idempotency.ts";
import { pageResponder } from "../../api/page.ts";
import { announce, onLink } from "../../core/api/link.ts";
import { LOGIN_PARAMETER } from "../../core/api/responder.ts";
import { carryOver } from "../../store/shell/carried.ts";
import { session, setNeedsProxyLogin } from "../../store/users/session.ts";

const MIN_PROBE_INTERVAL_MS = 3000;

let isProbing = false;
let isProbeDue = false;

async function probe(): Promise<void> {
  const responder = await pageResponder().catch(() => null);
  if (responder === "login") setNeedsProxyLogin(true);
  if (responder !== "hearth" || !session.needsProxyLogin) return;
  setNeedsProxyLogin(false);
  announce("recovered");
}

async function requestProbe(): Promise<void> {
  if (document.visibilityState !== "visible") return;
  isProbeDue = true;
  if (isProbing) return;
  isProbing = true;
  while (isProbeDue) {
    isProbeDue = false;
    await probe();
    await new Promise((done) => setTimeout(done, MIN_PROBE_INTERVAL_MS));
  }
  isProbing = false;
}

/** Find out whether a proxy's login is the cause of a failure. */
export function suspectProxyLogin(): void {
  // Each further request could replace the cookie of a login that is under way in another tab.
  if (!session.needsProxyLogin) void requestProbe();
}

/** Find out whether the login has been renewed, as in another tab. */
export function recheckProxyLogin(): void {
  if (session.needsProxyLogin) void requestProbe();
}

/** Watch for refused requests and for a renewed login. Also remove what `logInToProxy` has added to the URL. */
export function watchProxyLogin(): void {
  onLink("intercepted", suspectProxyLogin);
  onLink("recovered", recheckProxyLogin);
  addEventListener("focus", recheckProxyLogin);
  document.addEventListener("visibilitychange", recheckProxyLogin);
  const url = new URL(location.href);
  if (!url.searchParams.has(LOGIN_PARAMETER)) return;
  url.searchParams.delete(LOGIN_PARAMETER);
  history.replaceState(history.state, "", url);
}

/** Load this page from the network, so that the proxy shows its login and then returns here. */
export function logInToProxy(): void {
  carryOver();
  const url = new URL(location.href);
  // No cache has a URL with a new value.
  url.searchParams.set(LOGIN_PARAMETER, newKey());
  location.replace(url);
}
