// Turns TeX into a tree of MathML, at a bounded cost.
import temml from "temml";

const MAX_TEX_LENGTH = 2000;
const MAX_EXPANSIONS = 500;
const MAX_EXPANSION_LENGTH = 10_000;
/** Objects in the parse tree, with all of their copies. */
const MAX_PARTS = 20_000;
const MAX_ELEMENTS = 3000;
/** Browsers lay out stretchy brackets again at each level. */
const MAX_DEPTH = 40;
/** The largest space or rule, in em and in pt. */
const MAX_SIZE: [number, number] = [10, 120];

/** Macros can multiply a short text, `char` hides letters from AutoMod, and labels and references would add IDs and links to the page. */
const REFUSED =
  /\\(?:[gex]?def|(?:future)?let|(?:new|renew|provide)command|df@tag|definecolor|@?char|label|(?:eq)?ref)(?![a-zA-Z])/;
/** The library allocates as many columns as `alignat` asks for, so an environment needs a plain name, and one digit there. */
const UNBOUNDED = /\\begin(?!\s*\{[a-zA-Z]+\*?\})|\\begin\s*\{align(?:ed)?at\*?\}(?!\s*\{\d\})/;

/** These macros read their argument again as new TeX, in which two words can join to a command and `#1` is a parameter. */
const REREADING = ["set", "Set", "Braket", "ce", "pu", "pdv@numerator", "pdv@next"];

interface Expander {
  macros: { builtins: Record<string, (expander: Expander) => string> };
}

const isRefused = (tex: string) => REFUSED.test(tex) || UNBOUNDED.test(tex);

/** Return a built-in macro whose result passes the same checks as a formula. */
const checkedMacro = (name: string) => (expander: Expander) => {
  const tex = expander.macros.builtins[name]?.(expander) ?? "";
  if (tex.length > MAX_EXPANSION_LENGTH || isRefused(tex) || /#[\d#]/.test(tex)) throw new RangeError(name);
  return tex;
};

/** The library adds a formula's definitions to its options, so each parse needs new ones. */
const createOptions = (isBlock: boolean) => ({
  displayMode: isBlock,
  throwOnError: true,
  maxExpand: MAX_EXPANSIONS,
  maxSize: MAX_SIZE,
  macros: Object.fromEntries(REREADING.map((name) => [`\\${name}`, checkedMacro(`\\${name}`)])),
});

/** Return how much of a budget is left after building a parse tree. Some commands build their argument repeatedly, so nesting them is exponential. */
function spend(budget: number, part: unknown, copies = 1): number {
  if (budget < 0 || typeof part !== "object" || !part) return budget;
  const { loc: _loc, token: _token, ...fields } = part as Record<string, unknown>;
  const isRepeated = fields.type === "cancelto" || fields.alignment === "llap";
  // Each row is padded to the longest one.
  const rows = fields.type === "array" ? (fields.body as unknown[][]) : [];
  const cells = rows.length * Math.max(0, ...rows.map((row) => row.length));
  const innerCopies = isRepeated ? copies * 3 : copies;
  return Object.values(fields).reduce<number>((left, inner) => spend(left, inner, innerCopies), budget - copies * (1 + cells));
}

interface Tree {
  children?: Tree[];
  attributes?: Record<string, string>;
  style?: Record<string, string>;
  toNode(): Element;
}

/** Replace style attributes, which the content security policy blocks, with properties. Return the tree's size. */
function prepare(tree: Tree): number {
  for (const declaration of tree.attributes?.style?.split(";") ?? []) {
    const [name = "", value] = declaration.split(":");
    if (value) tree.style = { ...tree.style, [name.trim()]: value };
  }
  delete tree.attributes?.style;
  return (tree.children ?? []).reduce((size, child) => size + prepare(child), 1);
}

const depthOf = (tree: Tree): number => 1 + Math.max(0, ...(tree.children ?? []).map(depthOf));

/** Return a formula's tree, or undefined if it's invalid or too costly. */
export function parseTex(tex: string, isBlock: boolean): Tree | undefined {
  if (tex.length > MAX_TEX_LENGTH || isRefused(tex)) return undefined;
  try {
    if (spend(MAX_PARTS, temml.__parse(tex, createOptions(isBlock))) < 0) return undefined;
    const tree = temml.__renderToMathMLTree(tex, createOptions(isBlock)) as Tree;
    return prepare(tree) <= MAX_ELEMENTS && depthOf(tree) <= MAX_DEPTH ? tree : undefined;
  } catch {
    return undefined;
  }
}
