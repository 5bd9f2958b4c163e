// Turns TeX into a tree of MathML, at a bounded cost.
import temml from "temml";

const MAX_TEX_LENGTH = 2000;
const MAX_EXPANSIONS = 500;
const MAX_ELEMENTS = 3000;
/** Browsers lay out stretchy brackets again at each level. */
const MAX_DEPTH = 40;
/** The largest space or rule, in em and in pt. */
const MAX_SIZE: [number, number] = [10, 120];

/** Macros can multiply a short text, `char` hides letters from AutoMod, and labels and references would add IDs and links to the page. */
const REFUSED = /\\(?:[gex]?def|(?:future)?let|(?:new|renew|provide)command|definecolor|@?char|label|(?:eq)?ref)(?![a-zA-Z])/;
/** The library allocates as many columns as `alignat` asks for, so an environment needs a plain name, and one digit there. */
const UNBOUNDED = /\\begin(?!\s*\{[a-zA-Z]+\*?\})|\\begin\s*\{align(?:ed)?at\*?\}(?!\s*\{\d\})/;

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
  if (tex.length > MAX_TEX_LENGTH || REFUSED.test(tex) || UNBOUNDED.test(tex)) return undefined;
  const options = { displayMode: isBlock, throwOnError: true, maxExpand: MAX_EXPANSIONS, maxSize: MAX_SIZE };
  try {
    const tree = temml.__renderToMathMLTree(tex, options) as Tree;
    return prepare(tree) <= MAX_ELEMENTS && depthOf(tree) <= MAX_DEPTH ? tree : undefined;
  } catch {
    return undefined;
  }
}
