// The page's inline script, which runs while the bundle downloads.
import { isLoginStatus } from "../core/api/responder.ts";
import { language } from "../i18n/loading/language.ts";
import { fetchPart } from "../i18n/loading/parts.ts";
import "./early.ts";

const RETRY_MS = 3000;

/** Reload once the server has the file again, or a new client that doesn't need it, or a proxy wants a login. */
async function reloadWhenAvailable(path: string): Promise<void> {
  try {
    const [file, page] = await Promise.all([
      fetch(path, { redirect: "manual" }),
      fetch("/", { cache: "no-cache", redirect: "manual" }),
    ]);
    if (isLoginStatus(page)) return location.reload();
    if (page.ok && (file.ok || !(await page.text()).includes(path))) return location.reload();
  } catch {
    // The network is still down.
  }
  setTimeout(() => void reloadWhenAvailable(path), RETRY_MS);
}

/** Handle a failure of the bundle or the stylesheet, without which nothing else can report one. */
function handleError({ target }: Event): void {
  if (!(target instanceof Element) || !target.matches("script, link[rel=stylesheet]")) return;
  const path = target.getAttribute("src") ?? target.getAttribute("href");
  if (!path?.startsWith("/assets/")) return;
  setTimeout(() => void reloadWhenAvailable(path), RETRY_MS);
  // The catalogs are in the bundle, so the page carries this text.
  const notice = { className: "splash", role: "alert", textContent: document.body.dataset.loadFailure };
  document.getElementById("root")?.replaceChildren(Object.assign(document.createElement("p"), notice));
}

/** Make the browser load its locale data and system fonts now, while the main thread is idle. */
function warmUp(): void {
  new Intl.DateTimeFormat(undefined, { timeStyle: "short" }).format(0);
  new Intl.NumberFormat().format(0);
  new Intl.PluralRules().select(0);
  const context = document.createElement("canvas").getContext("2d");
  if (!context) return;
  for (const weight of [400, 600]) {
    context.font = `${weight} 15px system-ui`;
    context.measureText("a🔥");
  }
}

if (language !== "en") window.firstTexts = fetchPart("first");
addEventListener("error", handleError, true);
setTimeout(warmUp);
