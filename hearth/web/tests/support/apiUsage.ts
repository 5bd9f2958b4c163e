// Reads the routes and events that the client uses from its source. As a script, prints them as JSON.
import { globSync, readFileSync } from "node:fs";
import babel, { type NodePath, type types as t, type Visitor } from "@babel/core";
import { possibleStrings, UNKNOWN } from "./strings.ts";

const SOURCES = `${import.meta.dirname}/../../src`;

type Usage = [file: string, text: string];
type Describe = (args: NodePath[]) => string[];

/** Each call of an imported function, with the source text of the top-level declaration around it. */
const declarations: [...Usage, source: string][] = [];

const sources = globSync("**/*.{ts,tsx}", { cwd: SOURCES, exclude: ["**/*.test.*"] }).map(
  (file) => [file, readFileSync(`${SOURCES}/${file}`, "utf8")] as const,
);

/** Visit the files that match `hint`, because parsing all of them is slow. */
function scan(hint: RegExp, visitor: (report: (texts: string[]) => void, file: string, source: string) => Visitor): Usage[] {
  const usages: Usage[] = [];
  for (const [file, source] of sources.filter(([, text]) => hint.test(text))) {
    const tree = babel.parseSync(source, {
      configFile: false,
      browserslistConfigFile: false,
      parserOpts: { plugins: file.endsWith("x") ? ["typescript", "jsx"] : ["typescript"] },
    });
    babel.traverse(tree as t.File, visitor((texts) => void usages.push(...texts.map((text): Usage => [file, text])), file, source));
  }
  return usages;
}

/** Describe each use of a function. A use other than a call is unknown. */
const describeUse = (reference: NodePath, describe: Describe): string[] =>
  reference.key === "callee" && reference.parentPath?.isCallExpression() ? describe(reference.parentPath.get("arguments")) : [UNKNOWN];

function importedCalls(name: string, describe: Describe): Usage[] {
  return scan(new RegExp(String.raw`import \{[^}]*\b${name}\b`), (report, file, source) => ({
    ImportSpecifier({ node, scope }) {
      if (!babel.types.isIdentifier(node.imported, { name })) return;
      for (const reference of scope.getBinding(node.local.name)?.referencePaths ?? []) {
        const texts = describeUse(reference, describe);
        const { start, end } = (reference.find(({ parent }) => parent.type === "Program") ?? reference).node;
        for (const text of texts) declarations.push([file, text, source.slice(start ?? 0, end ?? 0)]);
        report(texts);
      }
    },
  }));
}

const keyOf = (property: t.Node): string =>
  "key" in property && property.key.type === "Identifier" && !("computed" in property && property.computed) ? property.key.name : UNKNOWN;

const describeFetch: Describe = ([url, options]) => {
  const method = options?.isObjectExpression() ? options.get("properties").find(({ node }) => keyOf(node) === "method") : undefined;
  return possibleStrings(method?.isObjectProperty() ? method.get("value") : "GET", " ", url);
};

/** Return each request as a method and a path, such as "GET /api/v10/channels/{}". */
function requests(): Usage[] {
  return [
    ...importedCalls("request", ([method, path]) => possibleStrings(method, " /api/v10", path)),
    ...importedCalls("requestDurably", ([method, path]) => possibleStrings(method, " /api/v10", path)),
    ...importedCalls("postMessage", () => ["POST /api/v10/channels/{}/messages"]),
    ...importedCalls("requestOnce", ([path, body]) => possibleStrings(body ? "POST " : "GET ", path)),
    ...importedCalls("download", ([path]) => possibleStrings("GET ", path)),
    ...importedCalls("watchedFetch", describeFetch),
    ...["consoleCall", "createCall", "createList"].flatMap((wrapper) =>
      importedCalls(wrapper, ([name]) => possibleStrings("POST /api/v10/console/calls/", name)),
    ),
    // The accounts and conversations of encrypted DMs are given `request` as their `call`.
    ...scan(/\.call[<(]/, (report, file) => ({
      MemberExpression(path) {
        if (!file.startsWith("core/e2ee/") || !path.get("property").isIdentifier({ name: "call" }) || path.key !== "callee") return;
        report(describeUse(path, ([method, url]) => possibleStrings(method, " /api/v10", url)));
      },
    })),
    ...scan(/\bcall[<(]/, (report, file) => ({
      Identifier(path) {
        if (!file.startsWith("worker/") || path.node.name !== "call" || path.key !== "callee") return;
        report(describeUse(path, ([method, url]) => possibleStrings(method, " /api/v10", url)));
      },
    })),
    ...scan(/\bfetch\(|XMLHttpRequest/, (report) => ({
      Identifier(path) {
        if (["fetch", "XMLHttpRequest"].includes(path.node.name)) report(describeUse(path, describeFetch));
      },
    })),
  ];
}

/** Return the event name of each handler, including those that register only after a screen opens. */
export function eventHandlers(): Usage[] {
  const events = (name: t.Node, value: t.Node | null | undefined) => {
    if (!babel.types.isIdentifier(name, { name: "reducers" })) return [];
    return value?.type === "ObjectExpression" ? value.properties.map(keyOf) : [UNKNOWN];
  };
  return scan(/\breducers\b/, (report) => ({
    VariableDeclarator: ({ node }) => report(events(node.id, node.init)),
    ObjectProperty: ({ node }) => report(events(node.key, node.value)),
  }));
}

if (import.meta.main) {
  const applied = importedCalls("apply", ([name]) => possibleStrings(name));
  process.stdout.write(JSON.stringify({ requests: requests(), handlers: eventHandlers(), applied, declarations }));
}
