// The addresses that the setup form shows while the operator types.
import type { Proposal } from "./setup.ts";

/** Return the public URL for a typed host, which may have a scheme and a port. */
export function publicUrl(typed: string, proposal: Proposal): URL | null {
  const address = typed.trim().replace(/^https?:\/\/|\/$/gi, "");
  const host = /^[^[]*:.*:/.test(address) ? `[${address}]` : address;
  try {
    const url = new URL(`https://${host}`);
    if (!/:\d+$/.test(host)) url.port = String(proposal.port);
    return url;
  } catch {
    return null;
  }
}

/** Return the proposed voice addresses. A container can't resolve mDNS names, so they are left out. */
export function voiceAddresses(typed: string, proposal: Proposal): string[] {
  const host = publicUrl(typed, proposal)?.hostname.replace(/[[\]]/g, "");
  const first = host && proposal.voice_follows_host && !host.endsWith(".local") ? [host] : [];
  return [...new Set([...first, ...proposal.voice_addresses])];
}
