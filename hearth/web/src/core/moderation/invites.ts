// Reads a pasted invite. Its code is a secret that only its own server may see.

export type PastedInvite =
  | { kind: "local"; code: string }
  | { kind: "foreign"; url: string; host: string }
  | { kind: "invalid" };

const CODE = /^[\w-]+$/;
const FULL_URL = /https?:\/\/[^\s<>"“”]+/i;
const BARE_URL = /^[^\s/]+\/\S+$/;
const TRAILING_PUNCTUATION = /[.,;:!?)\]'’]{1,8}$/;

function findUrl(text: string, homes: URL[]): URL | undefined {
  const scheme = homes.find((home) => text.toLowerCase().startsWith(`${home.host}/`))?.protocol ?? "https:";
  const found = FULL_URL.exec(text)?.[0] ?? (BARE_URL.test(text) ? `${scheme}//${text}` : "");
  const link = found.replace(TRAILING_PUNCTUATION, "");
  return URL.canParse(link) ? new URL(link) : undefined;
}

/** Parse a code, a link, or a sentence with a link. `origins` are this server's. */
export function parseInvite(input: string, origins: string[]): PastedInvite {
  const text = input.trim();
  if (CODE.test(text)) return { kind: "local", code: text };
  const homes = origins.map((origin) => new URL(origin));
  const url = findUrl(text, homes);
  if (!url) return { kind: "invalid" };
  // In a home network, invites lead through the certificate help page, which has another port.
  const isOwn = homes.some((home) => (url.pathname === "/trust" ? url.hostname === home.hostname : url.host === home.host));
  if (!isOwn) return { kind: "foreign", url: url.href, host: url.host };
  const code = (/^#invite=([\w-]+)$/.exec(url.hash) ?? /^\/invite\/([\w-]+)\/?$/.exec(url.pathname))?.[1];
  return code ? { kind: "local", code } : { kind: "invalid" };
}
