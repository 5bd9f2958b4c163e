// Decides when a link could mislead its reader.
import { type Node, safeUrl } from "./markdown.ts";

export type LinkNode = Extract<Node, { type: "link" }>;

const INVISIBLE = /[\p{Default_Ignorable_Code_Point}\u2800]/gu;
/** Bare domains count only with common endings, because "main.py" and "Node.js" are ordinary labels. */
const URL_LIKE = /:\/\/|\bwww\.|[\p{L}\d]\.(?:[a-z]{2,24}\/|(?:com|org|net|edu|gov|io|gg|co|tv|de|uk|ru|gift)\b)/iu;

function writtenText(node: Node): string {
  if ("children" in node) return node.children.map(writtenText).join("");
  if (node.type === "command" || node.type === "emoji") return node.name;
  return "text" in node ? node.text : "@";
}

/** Return whether a link's label is its URL, another text, or a text that is blank or poses as another URL. */
export function classifyLink(link: LinkNode): "bare" | "masked" | "misleading" {
  const written = writtenText(link);
  const visible = written.replace(INVISIBLE, "");
  const isPlain = link.children.length === 1 && link.children[0]?.type === "text";
  const schemes = ["", "https://", "http://", "mailto:"];
  if (schemes.some((scheme) => safeUrl(scheme + written) === link.url)) {
    return isPlain && visible === written ? "bare" : "masked";
  }
  const label = visible.normalize("NFKC").trim();
  if (label.toLowerCase() === new URL(link.url).host.replace(/^www\./, "") && label) return "masked";
  return !label || URL_LIKE.test(label) ? "misleading" : "masked";
}

/** Return whether a host has letters outside ASCII. Parsed URLs hold those as Punycode. */
export const isInternational = (url: URL): boolean => url.hostname.includes("xn--");

/** Return whether to show a link's target before opening it. `bare` links display their own URL. */
export function needsConfirmation(url: URL, bare: boolean, trustedHosts: string[]): boolean {
  if (trustedHosts.includes(url.host)) return false;
  // https://bank.example@other.example opens other.example.
  return !bare || isInternational(url) || Boolean(url.username || url.password);
}
