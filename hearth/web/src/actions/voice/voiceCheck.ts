// Tests the connection to voice, also without an account.
import { request } from "../../api/client.ts";
import { Refusal } from "../../core/api/refusal.ts";
import type { TestedRoute } from "../../core/console/callTest.ts";
import { voiceCheck as text } from "../../i18n/voiceSettings.ts";
import { obstacle, supportsFallback } from "../../voice/features.ts";
import { type Relayed, type Route, tryRelay, tryRoute } from "../../voice/check.ts";

export { obstacle, supportsFallback };

/** The result for UDP or TCP: all ports, those that no process answered on, and the milliseconds of the others. */
export interface Way {
  ports: number[];
  shut: number[];
  ms: number | null;
  tried: TestedRoute[];
}

export type Ways = { udp: Way; tcp: Way; relays: Relayed[] };

/** Return whether any WebRTC route works, or with `needsUdp` the direct one over UDP. */
export async function isMediaReachable(needsUdp: boolean): Promise<boolean> {
  const { udp, tcp, relays } = await tryVoice();
  return (needsUdp ? [udp] : [udp, tcp, ...relays]).some(({ ms }) => ms !== null);
}

/** Throws `Refusal`, whose text says what to do. */
export async function tryVoice(): Promise<Ways> {
  const missing = obstacle("listen");
  if (missing) throw new Refusal(0, 0, `${missing.text} ${missing.way}`);
  let told: { routes: Route[]; ice_servers: { urls: string[]; username: string; credential: string }[] };
  try {
    told = await request("POST", "/voice/check");
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    if (error.status === 401) throw new Refusal(401, error.code, text.loginNeeded);
    if (error.status === 403) throw new Refusal(403, error.code, text.off);
    throw error;
  }
  const of = async (protocol: Route["protocol"]): Promise<Way> => {
    const routes = told.routes.filter((one) => one.protocol === protocol);
    const tried = await Promise.all(routes.map(async (one) => ({ ...one, ms: await tryRoute(one).catch(() => null) })));
    const answered = tried.filter((one) => one.ms !== null);
    const portsOf = (some: Route[]) => [...new Set(some.map((one) => one.port))];
    // One working way per process is enough. Each process has its own username.
    const shut = portsOf(routes.filter((one) => !answered.some((other) => other.ufrag === one.ufrag)));
    return { tried, ports: portsOf(routes), shut, ms: routes.length && !shut.length ? Math.min(...answered.map((one) => one.ms as number)) : null };
  };
  // A relay reaches a machine, whatever the port, so the ways of one process are enough.
  const far = told.routes.filter((one) => one.protocol === "udp" && one.ufrag === told.routes[0]?.ufrag);
  const relays = far.length ? told.ice_servers.flatMap((server) => server.urls.map((url) => tryRelay(url, server, far).catch((): Relayed => ({ url, ms: null, why: "silent" })))) : [];
  const [udp, tcp, relayed] = await Promise.all([of("udp"), of("tcp"), Promise.all(relays)]);
  return { udp, tcp, relays: relayed };
}
