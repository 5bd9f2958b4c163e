// Texts outside the catalogues: a page of the client must not have any.
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { parseAst } from "vite";
import { expect, test } from "vitest";

const SOURCES = join(import.meta.dirname, "..");
const IGNORE = ["i18n/**", "core/api/schema.ts", "core/messages/emoji/**", "core/shell/browser.ts", "core/messages/embeds/players.ts", "core/bots/libraries.ts", "core/messages/markup/tex.ts", "core/messages/pollTimes.ts", "**/*.test.ts", "**/*.d.ts"];

// Attributes that a person reads or hears.
const READ = new Set(["alt", "aria-description", "aria-label", "hint", "label", "placeholder", "title"]);

// Names that look like words and are none: keys, headers, events of the browser, types of errors, audio devices and a brand.
const NAMES = /^(Alt|Backquote|Arrow\w+|Backspace|Control|Delete|End|Enter|Escape|Home|Meta|Page\w+|Shift|Tab|Authorization|Content-\w+|Bearer .*|\w+Error|\w+Element|Hearth stream|Monitor of|Linux|Discord( ·)?)$/;

interface Node {
  type: string;
  [field: string]: unknown;
}

/** Return every piece of text that stands in a source. */
export function textsIn(source: string, lang: "ts" | "tsx" = "tsx"): string[] {
  const found: string[] = [];
  const visit = (node: Node, parent?: Node): void => {
    if (node.type.startsWith("TS") || node.type === "ImportDeclaration") {
      if (!/^TS(As|Satisfies|NonNull)/.test(node.type)) return;
    }
    const text = node.type === "TemplateElement" ? (node.value as { raw: string }).raw : node.value;
    if (node.type === "JSXText") {
      if (/\p{L}/u.test(String(text))) found.push(String(text).trim());
    } else if ((node.type === "Literal" || node.type === "TemplateElement") && typeof text === "string") {
      const attribute = parent?.type === "JSXAttribute" ? String((parent.name as Node).name) : "";
      const compared = parent?.type === "BinaryExpression" || parent?.type === "SwitchCase";
      if (attribute ? READ.has(attribute) && /\p{L}/u.test(text) : !compared && sentence(text)) found.push(text);
    }
    for (const value of Object.values(node)) {
      for (const child of Array.isArray(value) ? value : [value]) {
        if (child && typeof child === "object" && "type" in child) visit(child as Node, node);
      }
    }
  };
  visit(parseAst(source, { lang }) as unknown as Node);
  return found;
}

/** Return whether a string reads like text: a capitalised word, or words and a full stop. */
function sentence(text: string): boolean {
  return (/^\s*\p{Lu}\p{Ll}+([ ,.:…'’]|$)/u.test(text) || /\p{L} .*\p{L}[.…!?]$/u.test(text)) && !NAMES.test(text.trim());
}

test("text is found in elements, attributes and code", () => {
  expect(textsIn('const a = <b title="To" class="Big one">Hello {x}</b>;')).toEqual(["To", "Hello"]);
  expect(textsIn('toast(`You left ${name}`); if (key === "Delete") go("a b", "Off");')).toEqual(["You left ", "Off"]);
  expect(textsIn('import x from "Some"; addEventListener("click", () => throwIt(new TypeError("x")))')).toEqual([]);
});

const sources = globSync("**/*.{ts,tsx}", { cwd: SOURCES, exclude: IGNORE });

test.each(sources)("%s has no text of its own", (path) => {
  expect(textsIn(readFileSync(join(SOURCES, path), "utf8"), path.endsWith("x") ? "tsx" : "ts")).toEqual([]);
});
