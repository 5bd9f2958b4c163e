// Decides whether Hearth wrote a response, or a proxy in front of it.
//
// The service worker and the page's inline script use this too, so it imports nothing.

/** `login` is a proxy that may want the user to log in, and `proxy` is any other response of a proxy. */
export type Responder = "hearth" | "login" | "proxy";

type Head = Pick<Response, "type" | "status"> & { headers: Pick<Headers, "get"> };

/** oauth2-proxy's login page and Cloudflare's challenge have status 403. */
const LOGIN_STATUSES = [401, 403, 407, 511];
/** Hearth's errors have code 0 or one of Discord's. Proxies put an HTTP or gRPC status there. */
const MIN_ERROR_CODE = 10_000;

/** The service worker leaves a URL with this query parameter to the network. */
export const LOGIN_PARAMETER = "proxy-login";

/** Return whether a response is a redirect or a refusal that can lead to a login. */
export function isLoginStatus({ type, status }: Pick<Response, "type" | "status">): boolean {
  return type === "opaqueredirect" || LOGIN_STATUSES.includes(status);
}

/** Return whether a response has the Content Security Policy of Hearth's pages. */
export function hasOwnPolicy({ headers }: Pick<Response, "headers">): boolean {
  return headers.get("Content-Security-Policy")?.includes("trusted-types solid") ?? false;
}

/** Return who has answered a request for anything but a page. `body` is the JSON of an error. */
export function identify(response: Head, body: unknown): Responder {
  const { status, headers } = response;
  if (headers.get("Tus-Resumable")) return "hearth";
  if (status >= 200 && status < 300) {
    // An attachment may be a web page, but it has a file name.
    const isPage = headers.get("Content-Type")?.startsWith("text/html") && !headers.get("Content-Disposition");
    return isPage ? "login" : "hearth";
  }
  const code = (body as { code?: unknown } | null)?.code;
  if (typeof code === "number" && (code === 0 || code >= MIN_ERROR_CODE)) return "hearth";
  return isLoginStatus(response) ? "login" : "proxy";
}

/** Like `identify`, for the response of a `fetch`. Its body stays unread. */
export async function responderOf(response: Response, method = "GET"): Promise<Responder> {
  if (response.ok) return identify(response, null);
  // Without a body, only the type tells a missing file from a proxy's missing route.
  if (method === "HEAD" && response.status === 404 && response.headers.get("Content-Type") === "application/json")
    return "hearth";
  const body: unknown = await response
    .clone()
    .json()
    .catch(() => null);
  return identify(response, body);
}

/** Return who has answered a request for the client's page. */
export async function pageResponderOf(response: Response): Promise<Responder> {
  if (!response.ok) return isLoginStatus(response) ? "login" : "proxy";
  if (hasOwnPolicy(response)) return "hearth";
  // Some proxies replace the policy with their own.
  const html = await response.clone().text();
  return html.includes("<body data-load-failure=") ? "hearth" : "login";
}
