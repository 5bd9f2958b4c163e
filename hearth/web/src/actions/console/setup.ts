// The first minutes of a server: how people reach it.
import { askAuthority, askSetup } from "../../api/setup.ts";
import type { Authority, Problem, SetupForm, SetupState } from "../../core/console/setup.ts";

export const setupState = (code: string): Promise<SetupState | Problem> => askSetup({ code });

export const chooseWay = (code: string, form: SetupForm): Promise<SetupState | Problem> => askSetup({ code, ...form });

export const checkNetwork = (code: string, routerAddress: string): Promise<SetupState | Problem> =>
  askSetup({ code, check: true, router_address: routerAddress });

export { askAuthority };

export const ownAuthority = (): Promise<Authority | null> => askAuthority().catch(() => null);
