// Reads a pasted invite. Its code is a secret that only its own server may see.

export type PastedInvite =
  | { kind: "local"; code: string }
  | { kind: "foreign"; url: string; host: string }
  | { kind: "invalid" };

const CODE = /^[\w-]+$/;
const FULL_URL = /https?:\/\/[^\s<>"“”]+/i;
const BARE_URL = /^[^\s/]+\/\S+$/;
const TRAILING_PUNCTUATION = /[.,;:!?)\]'’]{1,8}$/;

function findUrl(text: string, home: URL): URL | undefined {
  const scheme = text.toLowerCase().startsWith(`${home.host}/`) ? home.protocol : "https:";
  const found = FULL_URL.exec(text)?.[0] ?? (BARE_URL.test(text) ? `${scheme}//${text}` : "");
  const link = found.replace(TRAILING_PUNCTUATION, "");
  return URL.canParse(link) ? new URL(link) : undefined;
}

/** Parse a code, a link, or a sentence with a link. `origin` is this server. */
export function parseInvite(input: string, origin: string): PastedInvite {
  const text = input.trim();
  if (CODE.test(text)) return { kind: "local", code: text };
  const home = new URL(origin);
  const url = findUrl(text, home);
  if (!url) return { kind: "invalid" };
  // In a home network, invites lead through the certificate help page, which has another port.
  const isHelpPage = url.pathname === "/trust" && url.hostname === home.hostname;
  if (url.host !== home.host && !isHelpPage) return { kind: "foreign", url: url.href, host: url.host };
  const code = (/^#invite=([\w-]+)$/.exec(url.hash) ?? /^\/invite\/([\w-]+)\/?$/.exec(url.pathname))?.[1];
  return code ? { kind: "local", code } : { kind: "invalid" };
}
