// The operator's settings that the client follows.
import { createSignal } from "solid-js";
import type { ServerConfigObject } from "../../core/api/schema.ts";
import type { Reducers } from "../events.ts";

/** These apply offline, and on a node that runs an older version. */
const DEFAULTS: ServerConfigObject = { gif_provider: null, direct_gifs: null };

const [serverConfig, setServerConfig] = createSignal(DEFAULTS, {
  equals: (a, b) => JSON.stringify(a) === JSON.stringify(b),
});
export { serverConfig };

const replace = (config?: ServerConfigObject) => setServerConfig({ ...DEFAULTS, ...config });

export const reducers: Reducers = {
  READY: (d: { server_config?: ServerConfigObject }) => replace(d.server_config),
  SERVER_CONFIG_UPDATE: replace,
};
