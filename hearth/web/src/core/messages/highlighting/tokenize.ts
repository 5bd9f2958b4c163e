// Splits code into styled tokens with Prism. Prism's HTML output is never used.
import "./prismOptions.ts";
import type { TokenStream } from "prismjs";
import Prism from "prismjs/components/prism-core.js";
import "prismjs/components/prism-clike.js";
import type { Language } from "./languages.ts";

export type Kind = keyof typeof TYPES;
export type Token = [text: string, kind?: Kind];

/** Prism's token types for each kind that CodeBlock.module.css styles. Other types inherit from the enclosing token. */
const TYPES = {
  comment: "comment prolog doctype coord",
  string: "string char regex attr-value",
  number: "number",
  keyword: "keyword boolean important rule",
  type: "class-name builtin property key tag attr-name selector",
  call: "function",
  added: "inserted",
  removed: "deleted",
};
const KINDS = new Map(Object.entries(TYPES).flatMap(([kind, types]) => types.split(" ").map((type) => [type, kind as Kind])));

function flatten(stream: TokenStream, tokens: Token[], kind?: Kind): void {
  if (typeof stream === "string") {
    const last = tokens.at(-1);
    if (last && last[1] === kind) last[0] += stream;
    else if (stream) tokens.push([stream, kind]);
  } else if (Array.isArray(stream)) {
    for (const child of stream) flatten(child, tokens, kind);
  } else {
    const kinds = [stream.type, stream.alias].flat().map((type) => KINDS.get(type));
    flatten(stream.content, tokens, kinds.find(Boolean) ?? kind);
  }
}

/** Load a language's grammar, and return tokens whose texts add up to `text`. */
export async function tokenize(text: string, language: Language): Promise<Token[]> {
  await import(`./grammars/${language.chunk}.ts`);
  const grammar = Prism.languages[language.grammar];
  if (!grammar) throw new Error(`missing grammar: ${language.chunk}/${language.grammar}`);
  const tokens: Token[] = [];
  flatten(Prism.tokenize(text, grammar), tokens);
  return tokens;
}
