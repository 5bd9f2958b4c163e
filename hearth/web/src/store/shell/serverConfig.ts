// The operator's settings that the client follows.
import { createSignal } from "solid-js";
import type { ServerConfigObject } from "../../core/api/schema.ts";
import type { Reducers } from "../events.ts";
import { updateIdentity } from "./identity.ts";

/** These fill in for the offline copy. */
const DEFAULTS: Omit<ServerConfigObject, "identity"> = {
  files: null,
  gif_provider: null,
  direct_gifs: null,
  public_archive: false,
  guild_creators: "everyone",
  has_sso: false,
  guest_links: false,
  encrypted_dms: false,
  public_url: null,
  limits: { message_length: 4000, emojis: 250, stickers: 60, sounds: 48 },
};

const [serverConfig, setServerConfig] = createSignal(DEFAULTS, {
  equals: (a, b) => JSON.stringify(a) === JSON.stringify(b),
});
export { serverConfig };

/** Return a message's maximum length. An edit may keep the length of the `previous` text. */
export const maxMessageLength = (previous = ""): number =>
  Math.max(serverConfig().limits.message_length, Array.from(previous).length);

function replace(config?: ServerConfigObject): void {
  setServerConfig({ ...DEFAULTS, ...config });
  if (config?.identity) updateIdentity(config.identity);
}

export const reducers: Reducers = {
  READY: (d: { server_config?: ServerConfigObject }) => replace(d.server_config),
  SERVER_CONFIG_UPDATE: replace,
};
