// Prints the English texts as a flat catalog, for `make tables`. Plain Node runs this file.
import { globSync } from "node:fs";
import { registerHooks } from "node:module";
import type { Message } from "../../src/i18n/index.ts";

const directory = new URL("../../src/i18n/", import.meta.url);
const catalog = new Map<string, Message>();

function collect(key: string, message: Message): Message {
  if (typeof message !== "string" && !("other" in message)) {
    for (const [name, child] of Object.entries(message)) collect(`${key}.${name}`, child);
  } else if (catalog.has(key)) throw new Error(`Two texts have the key ${key}. Rename one.`);
  else catalog.set(key, message);
  return message;
}

// The real `texts` needs Vite and a browser.
Object.assign(globalThis, { collect });
registerHooks({
  resolve: (specifier, context, next) =>
    next(specifier === "./index.ts" ? "data:text/javascript,export const texts = collect" : specifier, context),
});
for (const file of globSync("*.ts", { cwd: directory, exclude: ["*.test.ts", "index.ts", "translator.ts"] }).toSorted()) {
  await import(new URL(file, directory).href);
}
process.stdout.write(JSON.stringify(Object.fromEntries(catalog)));
