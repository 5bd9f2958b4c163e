// Finds the strings that an expression can evaluate to, without running it. Looks only within its file.
import type { NodePath, types as t } from "@babel/core";

/** Stands for a part that is known only at run time, such as an ID. */
export const UNKNOWN = "{}";

/** The branch taken for each condition, and the caller of each function, so that a method stays with its path. */
interface Choices {
  branches: ReadonlyMap<string, boolean>;
  callers: ReadonlyMap<t.Node, NodePath<t.CallExpression>>;
}
type Part = string | NodePath<t.Node | null | undefined> | undefined;
type Result = [text: string, choices: Choices];

/** Return every possible concatenation of the parts. */
export function possibleStrings(...parts: Part[]): string[] {
  return concat(parts, { branches: new Map(), callers: new Map() }).map(([text]) => text);
}

function concat(parts: Part[], choices: Choices): Result[] {
  if (!parts.length) return [["", choices]];
  return expand(parts[0], choices).flatMap(([head, made]) => concat(parts.slice(1), made).map(([tail, all]): Result => [head + tail, all]));
}

function expand(part: Part, choices: Choices): Result[] {
  if (typeof part === "string") return [[part, choices]];
  if (part?.isStringLiteral()) return [[part.node.value, choices]];
  if (part?.isBinaryExpression({ operator: "+" })) return concat([part.get("left"), part.get("right")], choices);
  if (part?.isLogicalExpression({ operator: "&&" })) return [["", choices], ...expand(part.get("right"), choices)];
  if (part?.isTemplateLiteral()) {
    const expressions = part.get("expressions");
    return concat(part.node.quasis.flatMap((quasi, index) => [quasi.value.raw, expressions[index] ?? ""]), choices);
  }
  if (part?.isConditionalExpression()) {
    const { test } = part.node;
    const condition = test.type === "Identifier" ? test.name : String(test.start);
    return [true, false]
      .filter((taken) => choices.branches.get(condition) !== !taken)
      .flatMap((taken) => expand(part.get(taken ? "consequent" : "alternate"), { ...choices, branches: new Map(choices.branches).set(condition, taken) }));
  }
  if (part?.isIdentifier()) return expandVariable(part, choices);
  if (part?.isCallExpression() && part.node.callee.type === "Identifier") {
    const declaration = part.scope.getBinding(part.node.callee.name)?.path;
    const callee = declaration?.isVariableDeclarator() ? declaration.get("init") : undefined;
    if (callee?.isArrowFunctionExpression()) return expand(callee.get("body"), { ...choices, callers: new Map(choices.callers).set(callee.node, part) });
  }
  return [[UNKNOWN, choices]];
}

function expandVariable(variable: NodePath<t.Identifier>, choices: Choices): Result[] {
  const binding = variable.scope.getBinding(variable.node.name);
  const declaration = binding?.constant ? binding.path : undefined;
  if (declaration?.isVariableDeclarator() && declaration.get("id").isIdentifier()) return expand(declaration.get("init"), choices);
  if (!declaration?.isIdentifier() || declaration.listKey !== "params") return [[UNKNOWN, choices]];

  const owner = declaration.parentPath;
  const chosen = choices.callers.get(owner.node);
  const callers = chosen ? [chosen] : callersOf(owner);
  if (!callers.length) return literalTypes(declaration.node.typeAnnotation).map((text) => [text, choices]);
  return callers.flatMap((call) =>
    expand(call.get("arguments")[Number(declaration.key)], { ...choices, callers: new Map(choices.callers).set(owner.node, call) }),
  );
}

/** Return all calls of a function, or none if it is exported, recursive or passed on. */
function callersOf(fn: NodePath): NodePath<t.CallExpression>[] {
  const named = fn.isFunctionDeclaration() ? fn.node : fn.parent;
  const name = "id" in named && named.id?.type === "Identifier" ? named.id.name : "";
  const references = fn.scope.parent.getBinding(name)?.referencePaths ?? [];
  if (references.some((reference) => reference.key !== "callee" || reference.isDescendant(fn))) return [];
  return references.map((reference) => reference.parentPath as NodePath<t.CallExpression>);
}

function literalTypes(type: t.Node | null | undefined): string[] {
  if (type?.type === "TSTypeAnnotation") return literalTypes(type.typeAnnotation);
  if (type?.type === "TSUnionType") return type.types.flatMap(literalTypes);
  return [type?.type === "TSLiteralType" && type.literal.type === "StringLiteral" ? type.literal.value : UNKNOWN];
}
