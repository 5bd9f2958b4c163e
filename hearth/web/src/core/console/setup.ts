// The facts of the setup page and of the help page for devices.

export type Way = "domain" | "address" | "home" | "proxy" | "tunnel" | "local";

/** The present choice, and how far the server is with it. */
export interface Chosen {
  way: Way;
  host: string;
  /** `unverified` means that the authority could not reach this server. */
  state: "waiting" | "ready" | "unverified" | "failed";
  /** The page on which the setup continues. */
  url: string;
  reason: string;
  /** The settings of each proxy, by its name. */
  lines: Record<string, string>;
}

/** The server's diagnosis of its reachability, with the values for the steps. */
export interface NetworkCheck {
  diagnosis: "local" | "open" | "tunnel" | "closed_port" | "cgnat" | "double_nat" | "upstream_nat" | "wrong_dns" | "unknown";
  responds: boolean;
  port: number;
  local_address: string;
  router_address: string;
}

/** The form's initial values for one way. */
export interface Proposal {
  host: string;
  port: number;
  voice_addresses: string[];
  /** Whether the typed host goes before `voice_addresses`. */
  voice_follows_host: boolean;
  voice_port: number;
}

/** The values that the operator confirms. */
export interface SetupForm {
  way: Way;
  host: string;
  port_mapping: boolean;
  voice_addresses?: string[];
  voice_port?: number;
}

export interface SetupState {
  /** The main address of the server's machine. */
  address: string;
  private: boolean;
  port: number;
  /** Why the server cannot have the port for HTTPS. */
  blocked: { port: number; reason: "taken" | "forbidden"; program: string; proxy: string | null } | null;
  chosen: Chosen | null;
  port_mapping: boolean;
  router_problems: string[];
  network: NetworkCheck | null;
  /** Whether the server is behind a container's published ports. */
  container: boolean;
  /** The published number of the page's port, if HTTPS will use that port too. */
  shared_port: number | null;
  /** The reverse proxy through which this browser came. */
  proxy: { address: string; forwards_clients: boolean } | null;
  /** In a container, where that proxy runs: "host", or the network of its own container. */
  proxy_network: string | null;
  suggested: Way | null;
  /** Empty while a choice is being applied. */
  proposals: Record<Way, Proposal>;
  /** The settings that the config file or the environment controls. */
  fixed: string[];
  /** The advertised UDP port of the current choice. */
  voice_port: number;
}

export type Problem = "link" | "request" | "silent" | "disk" | "port" | "private" | "router" | "voice_address" | "voice_port" | Exclude<Way, "local">;

/** The authority of a server in a home network. `url` is its help page. */
export interface Authority {
  url: string;
  origin: string;
  fingerprint: string;
}

/** Return the link of an invite. In a home network it leads through the help page, or new devices would show a warning. */
export function inviteLink(code: string, origin: string, authority?: Authority | null): string {
  return authority ? `${authority.url}#invite=${code}` : `${origin}/invite/${code}`;
}

export const DEVICES = ["ios", "android", "windows", "mac", "linux"] as const;
export type Device = (typeof DEVICES)[number];

/** Return the kind of a device by the name of its browser. An iPad calls itself a Mac, but has a touch screen. */
export function deviceOf(agent: string, touches: boolean): Device {
  if (/iPhone|iPad/.test(agent) || (/Macintosh/.test(agent) && touches)) return "ios";
  if (/Android/.test(agent)) return "android";
  if (/Windows/.test(agent)) return "windows";
  return /Macintosh/.test(agent) ? "mac" : "linux";
}
