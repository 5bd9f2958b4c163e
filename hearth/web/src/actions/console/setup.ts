// The first minutes of a server: how people reach it.
import { request } from "../../api/client.ts";
import { askAuthority, askSetup } from "../../api/setup.ts";
import type { Authority, Problem, SetupState, Way } from "../../core/console/setup.ts";

export const setupState = (code: string): Promise<SetupState | Problem> => askSetup({ code });

export const chooseWay = (code: string, way: Way, host: string, portMapping: boolean): Promise<SetupState | Problem> =>
  askSetup({ code, way, host, port_mapping: portMapping });

export const checkNetwork = (code: string, routerAddress: string): Promise<SetupState | Problem> =>
  askSetup({ code, check: true, router_address: routerAddress });

export { askAuthority };

export const ownAuthority = (): Promise<Authority | null> => askAuthority().catch(() => null);

/** Return the UDP ports of calls, or none if the server does not tell them. */
export async function voicePorts(): Promise<number[]> {
  try {
    const told: { routes: { protocol: string; port: number }[] } = await request("POST", "/voice/check");
    return [...new Set(told.routes.filter((one) => one.protocol === "udp").map((one) => one.port))];
  } catch {
    return [];
  }
}
