// The first script of the page. It stands in the page itself, and runs before the other scripts have arrived.
//
// On a slow line, the connection and the first messages take as long as the scripts. All of them load at the
// same time. The client works without this script, so a failure here needs no report.
import { type Early, GATEWAY_FORM, gatewayUrl, introduction, PAGE, storedParts } from "../core/api/early.ts";
import { isMultiplexed } from "../core/api/pools.ts";
import { isGuestPage } from "../core/shell/storage.ts";

/** After this time, the client asks again itself. */
const TIMEOUT_MS = 10_000;

const kept = (name: string) => JSON.parse(localStorage.getItem(`hearth.${name}`) ?? "null");

function start(token: string): Early {
  const socket = new WebSocket(gatewayUrl() + GATEWAY_FORM);
  const frames: (string | ArrayBuffer)[] = [];
  const opened = { socket, frames, parts: storedParts() };
  socket.binaryType = "arraybuffer";
  socket.onmessage = ({ data }: MessageEvent<string | ArrayBuffer>) => {
    if (frames.push(data) === 1) socket.send(JSON.stringify({ op: 2, d: introduction(token, opened.parts) }));
  };
  const path: string = location.pathname === "/" ? kept("places")?.[""] : location.pathname;
  const [, channelId] = /^\/channels\/[^/]+\/(\d+)\/?$/.exec(path) ?? [];
  if (!channelId) return { token, opened };
  // Another tab's transfers may fill the usual pool. If a proxy insists on its cookie, the client asks again.
  const credentials: RequestCredentials = isMultiplexed() ? "same-origin" : "omit";
  const options = { credentials, headers: { Authorization: token, "X-Hearth-Lean": "1" }, signal: AbortSignal.timeout(TIMEOUT_MS) };
  const reply = fetch(`/api/v10/channels/${channelId}/messages?limit=${PAGE}`, options)
    .then((answer) => (answer.ok ? answer.json() : null))
    .catch(() => null);
  return { token, opened, page: { channelId, reply } };
}

try {
  const token = kept("token") as string | null;
  // A page in the background connects when somebody looks at it.
  if (token && !isGuestPage && document.visibilityState === "visible") window.early = start(token);
} catch {
  // A blocked storage has no token.
}
