// Prints the names of the built client's lazy chunks, and a script that answers the page's `importChunk` with them.
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { basename, join } from "node:path";

/** Larger chunks are data that few pages need, such as emoji names. The page downloads them. */
const MAX_CHUNK_BYTES = 80_000;
const IMPORTS = /(?:importChunk\("|(?:from|import)"\.\/)([\w.-]+\.js)"/g;

const dist = process.argv[2];
const path = (name) => join(dist, "assets", name);
const read = (name) => readFileSync(path(name), "utf8");

const [base] = /base-[\w-]+\.js/.exec(readFileSync(join(dist, "index.html"), "utf8"));
const names = new Set([base]);
for (const name of names) {
  for (const [, next] of read(name).matchAll(IMPORTS)) if (!names.has(next) && read(next).length <= MAX_CHUNK_BYTES) names.add(next);
}
names.delete(base);

const entry = `export default {${[...names].map((name) => `"${name}": () => import(${JSON.stringify(path(name))})`)}}`;
const { output } = await createRequire(join(dist, "../package.json"))("rolldown").build({
  input: "entry",
  external: (id) => basename(id) === base,
  plugins: [{ resolveId: (id) => (id === "entry" ? id : null), load: (id) => (id === "entry" ? entry : null) }],
  write: false,
  output: { format: "cjs", codeSplitting: false, strictExecutionOrder: true, minify: true },
});

const script = `(() => {
  const names = new Set(${JSON.stringify([...names])});
  let start, download;
  const started = new Promise((resolve) => (start = resolve));
  // V8 parses a function only once if it's in parentheses.
  const chunks = (async function (module, require) {
    const $base = await started.then(() => import(location.origin + "/assets/${base}"));
    require = () => $base;
    ${output[0].code};
    return module.exports;
  })({});
  const importChunk = async (name) => {
    // A server of another version has other chunks.
    if (!names.has(name) || !document.querySelector('script[src$="${base}"]')) return download(name);
    performance.mark("/assets/" + name);
    start();
    await loadTexts();
    // Like a download, the import ends in a later task.
    return scheduler.postTask((await chunks)[name]);
  };
  Object.defineProperty(window, "importChunk", { get: () => importChunk, set: (loader) => (download = loader) });
})()`;
process.stdout.write(JSON.stringify({ names: [...names], script }));
