// Splits each translation in two, so that a page waits only for the texts of the main bundle.
import { createHash } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import type { Plugin } from "vite";
import type { Catalog } from "./src/i18n/translator.ts";

const TEXTS = join(import.meta.dirname, "src/i18n");

export const LANGUAGES = readdirSync(join(TEXTS, "languages"))
  .map((name) => basename(name, ".json"))
  .filter((language) => language !== "en");

const readCatalog = (language: string): Catalog => JSON.parse(readFileSync(join(TEXTS, `languages/${language}.json`), "utf8"));

const pick = (catalog: Catalog, wanted: (key: string) => boolean): Catalog =>
  Object.fromEntries(Object.entries(catalog).filter(([key]) => wanted(key)));

/** Return the content of each language's parts by name. `areas` go into the first part. */
function splitCatalogs(areas: string[]): [string, string][] {
  const sources = pick(readCatalog("en"), (key) => key.startsWith("api."));
  // The server puts texts such as "[Deleted]" into names and messages.
  const isFirst = (key: string) => areas.some((area) => key.startsWith(`${area}.`)) || String(sources[key]).startsWith("[");
  const parts = Object.entries({ first: isFirst, rest: (key: string) => !isFirst(key) });
  return LANGUAGES.flatMap((language) => {
    const catalog = readCatalog(language);
    return parts.map(([part, wanted]): [string, string] => [
      `${language}-${part}`,
      JSON.stringify({ catalog: pick(catalog, wanted), sources: pick(sources, wanted) }),
    ]);
  });
}

/** Emit the parts, and name their version in the page, where the inline script finds it. */
export function catalogs(): Plugin {
  let version = "";
  return {
    name: "catalogs",
    apply: "build",
    // If Rolldown sees any top-level await, it emits a stub file for every `import()`. This one is in the main bundle,
    // which all chunks wait for anyway, so it's disguised as a call until the chunks are decided.
    transform: {
      filter: { id: join(TEXTS, "index.ts") },
      handler: (code) => code.replace("await loadFirstPart(", "__await(loadFirstPart)("),
    },
    renderChunk(code, chunk) {
      if (!chunk.isEntry) return undefined;
      const modules = chunk.moduleIds.filter((id) => id.startsWith(TEXTS)).map((id) => readFileSync(id, "utf8"));
      const files = splitCatalogs(modules.join().match(/(?<=\btexts\(\s*")[\w.]+/g) ?? []);
      version = createHash("sha256").update(files.join()).digest("hex").slice(0, 8);
      for (const [name, source] of files) this.emitFile({ type: "asset", fileName: `assets/${name}-${version}.json`, source });
      return code.replace("__await(", "await (");
    },
    transformIndexHtml: {
      order: "post",
      handler: (page) => page.replace("<script>", `<meta name="catalogs" content="${version}" />\n    <script>`),
    },
  };
}
