// The hosts whose masked links open without confirmation on this device, until the user logs out.
import { remembered } from "../shell/kept.ts";

const MAX_TRUSTED_HOSTS = 200;

export const [trustedHosts, setTrustedHosts] = remembered<string[]>("trustedHosts", []);

export function trustHost(host: string): void {
  setTrustedHosts([...trustedHosts(), host].slice(-MAX_TRUSTED_HOSTS));
}
