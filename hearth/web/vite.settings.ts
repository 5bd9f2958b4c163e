// Reads the labels on the settings pages from their source, so that a search finds a new setting without a second list.
import { readFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { type NodePath, parseSync, traverse, types } from "@babel/core";
import type { Plugin } from "vite";

const SOURCE = join(import.meta.dirname, "src");
const MODULE = "virtual:settings";

/** The tables that map each page to its component. */
const PAGE_TABLES = {
  user: ["views/settings/userPages.ts", "VIEWS"],
  guild: ["views/guilds/GuildSettings.tsx", "VIEWS"],
  console: ["views/console/pages.ts", "PAGES"],
} as const;

const OTHER_PAGES = {
  "user/applications": ["views/bots/applications/Applications.tsx", "default"],
  "notifications/dialog": ["parts/notifications/settings/Notifications.tsx", "Notifications"],
  "channel/overview": ["parts/guilds/channels/EditChannel.tsx", "EditChannel"],
} as const;

/** A page also shows messages, editors and results, whose labels aren't settings. */
const FOLLOWED = /^(views|parts)\//;
const NOT_FOLLOWED = new RegExp(
  [
    "^parts/(messages/(?!markup/TrustedDomains)|moderation/(?!retention)|community/welcome/\\w+Dialog|bots/Rights|shell/DateField|users/Proof)",
    "^views/(console/(community/|Person\\.|server/tasks)|imports/One|moderation/Queue|users/security/SecureAccount|bots/applications/Install)",
  ].join("|"),
);
const SKIPPED_ELEMENTS = new Set(["IconButton", "Menu"]);
/** Elements whose content is a label. */
const LABEL_ELEMENTS = new Set(["h1", "h2", "h3", "label", "legend", "summary", "Button"]);
const LABEL_ATTRIBUTES = ["label", "title", "aria-label"];
/** A label on more pages than this, such as "Save", doesn't tell them apart. */
const MAX_PAGES_PER_LABEL = 5;

/** A text of a catalog, or a group of texts. */
interface Message {
  key: string;
  value: unknown;
}

type Text = [key: string, english: string];

/** See `src/parts/shell/virtual.d.ts`. */
interface Entry {
  text: Text;
  of?: Text;
  isHint?: true;
}

const programs = new Map<string, NodePath<types.Program>>();
const catalogs = new WeakMap<NodePath, unknown[]>();
const fileOf = (path: NodePath): string => path.node.loc?.filename ?? "";

function load(file: string): NodePath<types.Program> {
  if (!programs.has(file)) {
    const ast = parseSync(readFileSync(join(SOURCE, file), "utf8"), {
      configFile: false,
      parserOpts: { sourceFilename: file, plugins: file.endsWith("x") ? ["typescript", "jsx"] : ["typescript"] },
    });
    traverse(ast as types.File, {
      Program(program) {
        programs.set(file, program);
        program.stop();
      },
    });
  }
  return programs.get(file) as NodePath<types.Program>;
}

function declarationIn(file: string, name: string): NodePath | undefined {
  const program = load(file);
  if (name !== "default") return program.scope.getBinding(name)?.path;
  return program.get("body").find((statement) => statement.isExportDefaultDeclaration());
}

const isFollowed = (file: string) => FOLLOWED.test(file) && !NOT_FOLLOWED.test(file) && /\.tsx?$/.test(file);
const isCatalog = (file: string) => /^i18n\/(?!index)\w+\.ts$/.test(file);

/** Return the declaration that an identifier refers to, unless it's in a file that says nothing about settings. */
function declarationOf(identifier: NodePath): NodePath | undefined {
  const declared = identifier.scope.getBinding((identifier.node as types.Identifier).name)?.path;
  if (!declared || !types.isImportDeclaration(declared.parent)) return declared;
  const file = relative(SOURCE, join(SOURCE, dirname(fileOf(declared)), declared.parent.source.value));
  if (!declared.parent.source.value.startsWith(".") || !(isFollowed(file) || isCatalog(file))) return undefined;
  return declarationIn(file, declared.isImportSpecifier() ? nameOf(declared.node.imported) : "default");
}

function nameOf(node: types.Node): string {
  if (types.isStringLiteral(node)) return node.value;
  return types.isIdentifier(node) || types.isJSXIdentifier(node) ? node.name : "";
}

function childrenOf({ key, value }: Message, only?: string): Message[] {
  if (!value || typeof value !== "object" || "other" in value) return [];
  return Object.entries(value)
    .filter(([name]) => only === undefined || name === only)
    .map(([name, child]) => ({ key: `${key}.${name}`, value: child }));
}

function readCatalog(call: NodePath<types.CallExpression>): Message {
  const [key, value] = catalogs.get(call) ?? call.get("arguments").map((argument): unknown => argument.evaluate().value);
  catalogs.set(call, [key, value]);
  return { key: String(key), value };
}

/** Return the messages that an expression such as `text.theme` or `text.fields[name].label` can stand for. */
function resolve(path: NodePath<types.Node | null | undefined>): Message[] | undefined {
  if (path.isTSAsExpression() || path.isTSNonNullExpression()) return resolve(path.get("expression") as NodePath);
  if (path.isMemberExpression()) {
    const { computed, property } = path.node;
    const name = computed && !types.isStringLiteral(property) ? undefined : nameOf(property);
    return resolve(path.get("object"))?.flatMap((group) => childrenOf(group, name));
  }
  if (path.isCallExpression() && nameOf(path.node.callee) === "texts") {
    return [readCatalog(path)];
  }
  if (!path.isIdentifier()) return undefined;
  const declared = declarationOf(path);
  if (!declared?.isVariableDeclarator()) return undefined;
  const { id } = declared.node;
  const messages = resolve(declared.get("init"));
  if (!types.isObjectPattern(id)) return messages;
  const property = id.properties.find((one) => types.isObjectProperty(one) && nameOf(one.value) === path.node.name);
  return types.isObjectProperty(property) ? messages?.flatMap((group) => childrenOf(group, nameOf(property.key))) : undefined;
}

/** A text with gaps, such as "Delete {name}", describes an item and not a setting. */
function plainTexts({ key, value }: Message): Text[] {
  return typeof value === "string" && !value.includes("{") ? [[key, value]] : [];
}

function attributeOf(element: NodePath<types.JSXElement>, name: string): NodePath | undefined {
  const attributes = element.get("openingElement").get("attributes");
  return attributes.find(({ node }) => types.isJSXAttribute(node) && node.name.name === name);
}

/** Return what a parameter receives: the list of a `<For>`, or the arguments in the calls of a local function. */
function argumentsFor(parameter: NodePath): (NodePath | undefined)[] {
  const holder = parameter.parentPath?.parentPath;
  if (holder?.parentPath?.isJSXElement()) return [attributeOf(holder.parentPath, "each")];
  if (!holder?.isVariableDeclarator()) return [];
  const uses = holder.scope.getBinding(nameOf(holder.node.id))?.referencePaths ?? [];
  return uses.map(({ parentPath: call }) =>
    call?.isCallExpression() ? call.get("arguments")[Number(parameter.key)] : undefined,
  );
}

/** Return the texts that some code can produce, through its variables, its functions and the lists that it iterates. */
function textsIn(code: NodePath | undefined, seen = new Set<NodePath>()): Text[] {
  if (!code || seen.has(code)) return [];
  seen.add(code);
  const texts = resolve(code)?.flatMap(plainTexts) ?? [];
  if (texts.length) return texts;
  code.traverse({
    JSXAttribute: (attribute) => attribute.skip(),
    Expression(expression) {
      const messages = resolve(expression);
      if (messages) {
        // Code such as `Object.entries(text.levels)` shows a whole group.
        const isListed =
          types.isCallExpression(expression.parent) && types.matchesPattern(expression.parent.callee, "Object.entries");
        texts.push(...messages.flatMap((message) => (isListed ? childrenOf(message) : message)).flatMap(plainTexts));
        expression.skip();
      } else if (expression.isIdentifier() && expression.isReferencedIdentifier()) {
        const declared = declarationOf(expression);
        const sources = declared?.listKey === "params" ? argumentsFor(declared) : [declared];
        texts.push(...sources.flatMap((source) => textsIn(source, seen)));
      }
    },
  });
  return texts;
}

function entriesOf(element: NodePath<types.JSXElement>): Entry[] {
  const sources = LABEL_ATTRIBUTES.map((name) => attributeOf(element, name));
  if (LABEL_ELEMENTS.has(nameOf(element.node.openingElement.name))) sources.push(...element.get("children"));
  const labels = sources.flatMap((source) => textsIn(source));
  const of = labels.length === 1 ? labels[0] : undefined;
  return [
    ...labels.map((text): Entry => (text[1].endsWith(".") ? { text, isHint: true } : { text })),
    ...textsIn(attributeOf(element, "options")).map((text): Entry => ({ text, of })),
    ...textsIn(attributeOf(element, "hint")).map((text): Entry => ({ text, of, isHint: true })),
  ];
}

/** Return the page that an element is on. The channel's dialog has all its tabs in one component. */
function pageOf(element: NodePath, page: string): string {
  if (page !== "channel/overview") return page;
  for (const child of element.getAncestry()) {
    const when = child.listKey === "children" && child.parentPath?.isJSXElement() && attributeOf(child.parentPath, "when");
    const [, tab, voice] = /^when=\{(?:tab\(\) === "(\w+)"|(isVoice))/.exec(when ? when.toString() : "") ?? [];
    if (tab ?? voice) return `channel/${tab ?? "voice"}`;
  }
  return page;
}

class Index {
  private readonly entries = new Map<string, Entry[]>();
  private readonly strings = new Map<string, Set<string>>();
  private readonly visited = new Map<string, Set<NodePath>>();

  /** Add the labels in a component, and in the components and constants that it uses. */
  add(page: string, code: NodePath | undefined): void {
    const visited = this.visited.get(page) ?? new Set();
    if (!code || visited.has(code) || !isFollowed(fileOf(code))) return;
    this.visited.set(page, visited.add(code));
    const strings = this.strings.get(page) ?? new Set();
    this.strings.set(page, strings);
    code.traverse({
      StringLiteral: ({ node }) => void (fileOf(code).endsWith("SettingsForm.tsx") || strings.add(node.value)),
      Identifier: (identifier) => {
        const declared = identifier.isReferencedIdentifier() ? declarationOf(identifier) : undefined;
        if (!declared?.parentPath?.scope.path.isProgram()) return;
        if (fileOf(declared) === fileOf(code) || /^[A-Z]/.test(identifier.node.name)) this.add(page, declared);
      },
      JSXElement: (element) => {
        const name = element.get("openingElement").get("name");
        if (SKIPPED_ELEMENTS.has(nameOf(name.node))) return;
        const own = pageOf(element, page);
        this.entries.set(own, [...(this.entries.get(own) ?? []), ...entriesOf(element)]);
        if (/^[A-Z]/.test(nameOf(name.node))) this.add(own, declarationOf(name));
      },
    });
  }

  /** One form draws all the server's settings, so a page has only those that it names, such as "mail.port". */
  private isOnPage(page: string, { text: [key] }: Entry): boolean {
    const [, name] = /^consoleSettings\.fields\.(\w+\.\w+)/.exec(key) ?? [];
    return !name || Boolean(this.strings.get(page)?.has(name));
  }

  toJSON(): Record<string, Entry[]> {
    const pages = [...this.entries].map(([page, entries]): [string, Entry[]] => {
      const own = entries.filter((entry) => this.isOnPage(page, entry));
      return [page, [...Map.groupBy(own, ({ text }) => text[0]).values()].map(([first]) => first as Entry)];
    });
    const uses = Map.groupBy(
      pages.flatMap(([, entries]) => entries),
      ({ text }) => text[0],
    );
    const isDistinct = ({ text }: Entry) => (uses.get(text[0])?.length ?? 0) <= MAX_PAGES_PER_LABEL;
    return Object.fromEntries(pages.map(([page, entries]) => [page, entries.filter(isDistinct)]));
  }
}

/** Return the pages of a table, which is either `{ page: Component }` or `[{ name: "page", view: Component }]`. */
function pagesIn(table: NodePath | undefined): [string, NodePath][] {
  const pages: [string, NodePath][] = [];
  table?.traverse({
    ObjectProperty(property) {
      const component = property.get("value");
      if (!/^[A-Z]/.test(component.isIdentifier() ? component.node.name : "")) return;
      const name = property.getAllPrevSiblings().find(({ node }) => types.isObjectProperty(node) && nameOf(node.key) === "name");
      pages.push([nameOf(name?.isObjectProperty() ? name.node.value : property.node.key), component]);
    },
  });
  return pages;
}

export function buildIndex(): Index {
  const index = new Index();
  for (const [area, [file, table]] of Object.entries(PAGE_TABLES)) {
    for (const [page, component] of pagesIn(declarationIn(file, table))) index.add(`${area}/${page}`, declarationOf(component));
  }
  for (const [page, [file, name]] of Object.entries(OTHER_PAGES)) index.add(page, declarationIn(file, name));
  programs.clear();
  return index;
}

/** Provide the index as a module. It has only data, so that a search loads none of the pages. */
export function settingsIndex(): Plugin {
  return {
    name: "settings-index",
    resolveId: { filter: { id: new RegExp(`^${MODULE}$`) }, handler: () => `\0${MODULE}` },
    load: {
      filter: { id: new RegExp(`^\0${MODULE}$`) },
      handler: () => `export const pages = JSON.parse(${JSON.stringify(JSON.stringify(buildIndex()))});`,
    },
  };
}
