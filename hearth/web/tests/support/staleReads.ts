// Finds code that reads a component's props after it has waited for something.
import { parseAst } from "vite";

interface Node {
  type: string;
  start: number;
  end: number;
  [key: string]: unknown;
}

const isNode = (value: unknown): value is Node => typeof (value as Partial<Node> | null)?.type === "string";
const childrenOf = (node: Node) => Object.values(node).flat().filter(isNode);
const isFunction = (node: Node) => node.type.includes("Function");
const nameOf = (node: unknown) => (isNode(node) && node.type === "Identifier" ? String(node.name) : "");

/** Return the nodes that run as part of `node` itself, without those in nested functions. */
const ownNodes = (node: Node): Node[] => [
  node,
  ...childrenOf(node).flatMap((child) => (isFunction(child) ? [] : ownNodes(child))),
];
const waits = (node: Node) => !isFunction(node) && ownNodes(node).some(({ type }) => type === "AwaitExpression");

/** Return the children of `node` that can run after an `await` in another of its children. */
function lateChildren(node: Node): Node[] {
  const children = childrenOf(node).sort((a, b) => a.start - b.start);
  // The next round of a loop follows all of this one.
  if (/^(For|While|DoWhile)/.test(node.type) && waits(node))
    return children.filter((child) => child !== node.right && child !== node.init);
  if (node.type === "IfStatement" || node.type === "ConditionalExpression")
    return waits(node.test as Node) ? children.slice(1) : [];
  const method = node.type === "CallExpression" ? nameOf((node.callee as Node).property) : "";
  if (["then", "catch", "finally"].includes(method)) return children.slice(1).filter(isFunction);
  const first = children.findIndex((child) => waits(child) && !leavesAfterWaiting(child));
  return first < 0 ? [] : children.slice(first + 1);
}

/** Return whether `node` is an `if` that waits only on its way out of the function. */
function leavesAfterWaiting(node: Node): boolean {
  if (node.type !== "IfStatement" || node.alternate || waits(node.test as Node)) return false;
  const branch = node.consequent as Node;
  return (branch.type === "BlockStatement" ? childrenOf(branch).at(-1) : branch)?.type === "ReturnStatement";
}

/** Return the name of the accessor that a `Show` or `Match` passes to its child function. */
function accessorOf(node: Node): string[] {
  const tag = node.openingElement as { name: { name?: string }; attributes: { name?: { name: string } }[] } | undefined;
  if (!/^(Show|Match)$/.test(tag?.name.name ?? "") || tag?.attributes.some(({ name }) => name?.name === "keyed")) return [];
  return (node.children as { expression?: { params?: unknown[] } }[])
    .map((child) => nameOf(child.expression?.params?.[0]))
    .filter(Boolean);
}

/**
 * Return each late read, as "LINE: CODE".
 *
 * A prop is a getter, which throws once the `Show` that supplied its value has closed, as does that `Show`'s accessor.
 * Calling a callback is allowed.
 */
export function findStaleReads(source: string): string[] {
  const found: string[] = [];
  const visit = (node: Node, parent: Node | undefined, isLate: boolean, accessors: string[]): void => {
    const readsProps = nameOf(node.init) === "props" || (nameOf(node.object) === "props" && parent?.callee !== node);
    if (isLate && (readsProps || accessors.includes(nameOf(node.callee)))) {
      found.push(`${source.slice(0, node.start).split("\n").length}: ${source.slice(node.start, node.end)}`);
    }
    const late = lateChildren(node);
    const inScope = [...accessors, ...accessorOf(node)];
    for (const child of childrenOf(node)) visit(child, node, isLate || late.includes(child), inScope);
  };
  visit(parseAst(source, { lang: "tsx" }) as unknown as Node, undefined, false, []);
  return found;
}
