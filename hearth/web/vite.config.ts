// Builds dist/: hashed chunks, each with its .br and .gz beside it, for hearth/net/rest/static.py.
import { createHash } from "node:crypto";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { brotliCompressSync, constants, gzipSync } from "node:zlib";
import { build, type Plugin } from "vite";
import solid from "vite-plugin-solid";
import { defineConfig } from "vitest/config";
import { PHONE_QUERY } from "./src/ui/layout/breakpoints.ts";
import { catalogs, LANGUAGES } from "./vite.catalogs.ts";
import { areaChunks } from "./vite.chunks.ts";
import { classNames, inlineClasses } from "./vite.classNames.ts";
import { settingsIndex } from "./vite.settings.ts";
import { wat } from "./vite.wat.ts";

/** What the browser gets is compressed once, here. */
function precompressed(): Plugin {
  return {
    name: "precompressed",
    apply: "build",
    closeBundle() {
      const dist = join(import.meta.dirname, "dist");
      for (const name of readdirSync(dist, { recursive: true, encoding: "utf8" })) {
        // The first call waits for davey.
        if (!/\.(js|css|html|svg|json|webmanifest)$|davey.*\.wasm$/.test(name)) continue;
        const body = readFileSync(join(dist, name));
        writeFileSync(
          join(dist, `${name}.br`),
          brotliCompressSync(body, { params: { [constants.BROTLI_PARAM_QUALITY]: 11 } }),
        );
        writeFileSync(join(dist, `${name}.gz`), gzipSync(body, { level: 9 }));
      }
    },
  };
}

/** Files that the client can do without while there is no server, or while transfers take all connections. */
const LATER = /\.(wasm|bin|txt)$|^assets\/(prism|twemoji|math)-|^assets\/inter-(?!latin-wght)|^(badge|icon)-(?!192)/;

const TRANSLATION = new RegExp(`^/assets/(${LANGUAGES.join("|")})-`);
/** Only a browser with a DM key keeps these. */
const CRYPTOGRAPHY = /^\/assets\/(e2ee|open\.worker)-/;
const CONSTANTS = { LANGUAGES: JSON.stringify(["en", ...LANGUAGES]) };

interface Shell {
  files: string[];
  translations: string[];
  cryptography: string[];
  version: string;
}

/** Return the files that open the client without a server, and a hash of their content. */
async function shellOf(assets: [string, string | Uint8Array][]): Promise<Shell> {
  const open = join(import.meta.dirname, "public");
  const own = readdirSync(open).map((name): [string, Uint8Array] => [name, readFileSync(join(open, name))]);
  const page = readFileSync(join(import.meta.dirname, "index.html"));
  const all = [...assets, ...own].filter(([name]) => !LATER.test(name) && name !== "index.html").sort(([a], [b]) => (a < b ? -1 : 1));
  const hash = createHash("sha256").update(page).update(await firstScript());
  for (const [name, body] of all) hash.update(name).update(body);
  const kindOf = (path: string) => (TRANSLATION.test(path) ? "translations" : CRYPTOGRAPHY.test(path) ? "cryptography" : "files");
  const { files = [], translations = [], cryptography = [] } = Object.groupBy(all.map(([name]) => `/${name}`), kindOf);
  return { files, translations, cryptography, version: hash.digest("hex").slice(0, 16) };
}

/** A worker shows no texts but those that a page has left for it, so the catalogs that it imports stay in English. */
const withoutTranslations: Plugin = {
  name: "without-translations",
  load: { filter: { id: /\/i18n\/index\.ts$/ }, handler: () => "export const texts = (_area, english) => english;" },
};

/** Build a file with all its imports into one script. */
async function oneScript(file: string, define: Record<string, string> = {}, plugins: Plugin[] = []): Promise<string> {
  const output = { format: "iife", entryFileNames: "script.js" } as const;
  const input = join(import.meta.dirname, file);
  const result = await build({
    configFile: false,
    logLevel: "error",
    publicDir: false,
    define,
    plugins,
    build: { write: false, target: "es2024", modulePreload: { polyfill: false }, rolldownOptions: { input, output } },
  });
  const [{ output: [script] }] = [result].flat() as { output: { code: string }[] }[];
  return script.code.trim();
}

let first: Promise<string> | undefined;
const firstScript = (): Promise<string> => (first ??= oneScript("src/gateway/bootstrap.ts", CONSTANTS));

/** Put the first script into the page, before the stylesheet: scripts in a page wait for those above them. */
function early(): Plugin {
  return {
    name: "early",
    apply: "build",
    transformIndexHtml: {
      order: "post",
      handler: async (page) => {
        const script = await firstScript();
        const [bundle = ""] = /<script type="module".*?<\/script>/.exec(page) ?? [];
        const preload = bundle.replace('<script type="module"', '<link rel="modulepreload"').replace("src=", "href=").replace("</script>", "");
        // The bundle is requested first, and runs once the body exists, without waiting for the stylesheet.
        return page
          .replace(bundle, preload)
          .replace("</body>", `${bundle.replace("<script", "<script async")}</body>`)
          .replace(/<meta charset[^>]*>/, (meta) => `${meta}\n    <script>${script}</script>`);
      },
    },
  };
}

/** The service worker as one script at a fixed address: its place decides which pages it serves. */
function worker(): Plugin {
  const made = (shell: Shell, e2eePath = "") => oneScript("src/worker/sw.ts", { SHELL: JSON.stringify(shell), E2EE_SCRIPT: JSON.stringify(e2eePath) });
  return {
    name: "worker",
    generateBundle: {
      // Vite removes some chunks at the end.
      order: "post",
      async handler(_, bundle) {
        const assets = Object.values(bundle).map((one): [string, string | Uint8Array] => [one.fileName, one.type === "chunk" ? one.code : one.source]);
        const e2ee = this.emitFile({ type: "asset", name: "sw-e2ee.js", source: await oneScript("src/worker/e2ee.ts", {}, [withoutTranslations]) });
        this.emitFile({ type: "asset", fileName: "sw.js", source: await made(await shellOf(assets), `/${this.getFileName(e2ee)}`) });
      },
    },
    configureServer(server) {
      server.middlewares.use("/sw.js", (_, reply) => {
        reply.setHeader("Content-Type", "text/javascript");
        // While the client is developed, its files always come from the server.
        void made({ files: [], translations: [], cryptography: [], version: "" }).then((code) => reply.end(code));
      });
    },
  };
}

/** Expands `@media (--phone)`, which browsers do not support yet. */
const phoneMedia = {
  postcssPlugin: "phone-media",
  AtRule: {
    media(rule: { params: string }) {
      rule.params = rule.params.replace("(--phone)", PHONE_QUERY);
    },
  },
};

export default defineConfig({
  define: CONSTANTS,
  json: { namedExports: false },
  css: { postcss: { plugins: [phoneMedia] } },
  plugins: [solid({ babel: inlineClasses }), classNames(), early(), precompressed(), wat(), catalogs(), settingsIndex(), areaChunks(), worker()],
  worker: {
    format: "es",
    // Only the highlighter's worker has chunks. The prefix keeps them out of the precache.
    rolldownOptions: { output: { chunkFileNames: "assets/prism-[name]-[hash].js" } },
  },
  build: {
    target: "es2024",
    assetsInlineLimit: 0,
    cssCodeSplit: false,
    reportCompressedSize: false,
  },
  server: {
    proxy: {
      "^/(api|archive|cdn|media|upload)/": "http://127.0.0.1:8080",
      "^/(gateway|voice)/?(\\?|$)": { target: "ws://127.0.0.1:8080", ws: true },
    },
  },
  test: { environment: "node", include: ["src/**/*.test.ts", "tests/**/*.test.{ts,tsx}"], setupFiles: "tests/setup.ts", testTimeout: 60_000 },
});
