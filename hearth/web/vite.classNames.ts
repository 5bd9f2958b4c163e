// Compiles CSS module classes to string literals.
//
// Solid puts a literal class into an element's template, whereas `styles.name` costs an effect for each element.
import { readdirSync, readFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { type PluginObj, transformAsync, type TransformOptions, types } from "@babel/core";
import { type Plugin, preprocessCSS, type ResolvedConfig } from "vite";

type Classes = Record<string, string>;

const SOURCE = join(import.meta.dirname, "src");
const SHEETS = readdirSync(SOURCE, { recursive: true, encoding: "utf8" })
  .filter((name) => name.endsWith(".module.css"))
  .toSorted();

let buildConfig: ResolvedConfig | undefined;
const cache = new Map<string, Classes>();

/** Name a class by the number of its file and its own name, which is shorter and compresses better than a hash. */
function generateScopedName(name: string, file: string): string {
  const number = SHEETS.indexOf(relative(SOURCE, file.split("?")[0] as string));
  if (number < 0) throw new Error(`${file} is not in src/.`);
  return `${name}_${number}`;
}

/** Name the classes, and drop the modules' exports, which `inlineClasses` replaces. */
export function classNames(): Plugin {
  return {
    name: "class-names",
    apply: "build",
    config: () => ({ css: { modules: { generateScopedName } } }),
    configResolved(config) {
      buildConfig = config;
    },
    transform: {
      order: "post",
      filter: { id: /\.(module\.css|ts)$/ },
      async handler(code, id) {
        if (id.endsWith(".css")) return { code: "export {};", moduleSideEffects: "no-treeshake" };
        // Solid runs Babel only on files with JSX.
        if (!code.includes('.module.css"')) return undefined;
        return (await transformAsync(code, { ...(await inlineClasses(code, id)), configFile: false }))?.code;
      },
    },
  };
}

function inliner(sheets: Map<string, Classes>): PluginObj {
  return {
    visitor: {
      // Solid compiles JSX in the same pass, so the literals must be in place before it starts.
      Program(program) {
        for (const statement of program.get("body")) {
          if (!statement.isImportDeclaration()) continue;
          const classes = sheets.get(statement.node.source.value);
          const name = statement.node.specifiers[0]?.local.name;
          if (!classes || !name) continue;
          for (const reference of program.scope.getBinding(name)?.referencePaths ?? []) {
            const { parent, parentPath } = reference;
            if (types.isMemberExpression(parent) && !parent.computed && types.isIdentifier(parent.property)) {
              parentPath?.replaceWith(types.valueToNode(classes[parent.property.name]));
            } else if (!types.isTSTypeQuery(parent)) reference.replaceWith(types.valueToNode(classes));
          }
          statement.node.specifiers = [];
        }
      },
    },
  };
}

/** Return the Babel options for a source file. The dev server and tests use plain CSS modules. */
export async function inlineClasses(source: string, id: string): Promise<TransformOptions> {
  if (!buildConfig) return {};
  const sheets = new Map<string, Classes>();
  for (const [, path = ""] of source.matchAll(/from "([^"]+\.module\.css)"/g)) {
    const file = join(dirname(id), path);
    const classes = cache.get(file) ?? (await preprocessCSS(readFileSync(file, "utf8"), file, buildConfig)).modules ?? {};
    cache.set(file, classes);
    sheets.set(path, classes);
  }
  return { plugins: [inliner(sheets)] };
}
