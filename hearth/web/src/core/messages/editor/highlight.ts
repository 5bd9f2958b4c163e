// Splits a document into the styled segments that the editor's mirror draws.
import { type Doc, masked } from "./document.ts";
import { contains, MASK, type Range, replaceRanges, scan } from "./syntax.ts";

export interface Segment {
  text: string;
  /** Style names, separated by spaces. */
  styles: string;
  wire?: string;
}

interface Decoration extends Range {
  style: string;
  wire?: string;
}

/** Longer texts can't be sent, so they get no Markdown styles. */
const MAX_STYLED_LENGTH = 5000;

/** The first group of each pattern is its marker. */
const PAIRS = {
  bold: /(\*\*)[^]{1,500}?\*{2,3}/g,
  underline: /(__)[^]{1,500}?_{2,3}/g,
  strike: /(~~)[^]{1,500}?~~/g,
  spoiler: /(\|\|)[^]{1,500}?\|\|/g,
  italic: /(?<![\w*])([*_])[^\s*_][^*_\n]{0,500}\1(?![\w*])/g,
};
const SINGLES = { marker: /^(?:>>>|>|#{1,3}|-#)(?= )/gm, token: /@everyone|@here|^@silent(?!\S)/g };

function markdownDecorations(text: string): Decoration[] {
  const regions = scan(text);
  const decorations: Decoration[] = regions
    .filter(({ kind }) => kind === "code" || kind === "url")
    .map((region) => ({ ...region, style: region.kind }));
  const prose = replaceRanges(text, regions, ({ from, to }) => MASK.repeat(to - from));
  for (const [style, pattern] of Object.entries({ ...PAIRS, ...SINGLES })) {
    for (const { 0: source, 1: marker = "", index: start } of prose.matchAll(pattern)) {
      const end = start + source.length;
      const [from, to] = [start + marker.length, end - marker.length];
      decorations.push({ style, from, to });
      if (marker) decorations.push({ style: "marker", from: start, to: from }, { style: "marker", from: to, to: end });
    }
  }
  return decorations;
}

/** Return segments whose texts add up to the document's text. */
export function highlight(doc: Doc): Segment[] {
  const decorations: Decoration[] = doc.tokens.map((token) => ({ ...token, style: "token" }));
  if (doc.text.length <= MAX_STYLED_LENGTH) decorations.push(...markdownDecorations(masked(doc)));
  const edges = new Set([0, doc.text.length, ...decorations.flatMap(({ from, to }) => [from, to])]);
  const sorted = [...edges].sort((a, b) => a - b);
  return sorted.slice(1).map((to, index) => {
    const from = sorted[index] ?? 0;
    const active = decorations.filter((decoration) => contains(decoration, { from, to }));
    const styles = active.map(({ style }) => style).join(" ");
    return { text: doc.text.slice(from, to), styles, wire: active[0]?.wire };
  });
}
