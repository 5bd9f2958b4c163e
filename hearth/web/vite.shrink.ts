// Removes bytes from the main bundle that the minifier can't prove to be unnecessary.
import { basename } from "node:path";
import type { Plugin } from "vite";

/**
 * Compile Solid without hydration and transitions, which the client doesn't use.
 *
 * Their state becomes a constant, so the minifier drops the checks. Their exports go too, so using one fails the build.
 */
export const leanSolid: Plugin = {
  name: "lean-solid",
  apply: "build",
  transform: {
    filter: { id: /solid-js\/(dist\/solid|web\/dist\/web)\.js$/ },
    handler: (code) =>
      code
        .replace(/\bsharedConfig\.(context|registry|effects|load|done)\b(?! = )/g, "(void 0)")
        .replace(/(?<!function )\bisHydrating\(\w*\)/g, "false")
        .replace(/\bTransition\b(?! = )/g, "(null)")
        .replace(/^export \{.*/gm, (names) => names.replace(/ (startTransition|useTransition|enableExternalSource|hydrate),/g, "")),
  },
};

/** Parse `a as b,c` into pairs of names. */
function parseSpecifiers(list: string): [string, string][] {
  return list.split(",").map((specifier) => {
    const [name = "", alias = name] = specifier.split(" as ");
    return [name, alias];
  });
}

/** Export the main bundle's bindings under their own minified names. Its 800 aliases would barely compress. */
export const plainExports: Plugin = {
  name: "plain-exports",
  generateBundle(_, bundle) {
    const chunks = Object.values(bundle).filter((file) => file.type === "chunk");
    const base = chunks.find((chunk) => chunk.name === "base");
    const [statement, list] = /export\{([^}]+)\};\s*$/.exec(base?.code ?? "") ?? [];
    if (!base || !statement || !list) return this.error("The main bundle doesn't end with its exports.");
    const locals = new Map(parseSpecifiers(list).map(([local, alias]) => [alias, local]));
    // The minifier varies the first letter fastest, so this order repeats best.
    const names = [...new Set(locals.values())].toSorted((a, b) => (a.slice(1) + a < b.slice(1) + b ? -1 : 1));
    base.code = `${base.code.slice(0, -statement.length)}export{${names.join()}};`;

    const path = `./${basename(base.fileName)}`;
    const named = new RegExp(`(?<=port\\{)[^{}]+(?=\\}from"${path}")`, "g");
    const rename = ([alias, name]: [string, string]) => `${locals.get(alias) ?? this.error(`Unknown export: ${alias}`)} as ${name}`;
    for (const chunk of chunks) {
      if (new RegExp(`(?<!\\}from"|import")${path}`).test(chunk.code)) this.error(`${chunk.name} imports the main bundle as a namespace.`);
      chunk.code = chunk.code.replace(named, (specifiers) => parseSpecifiers(specifiers).map(rename).join());
    }
  },
};
