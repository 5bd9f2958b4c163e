// Where the inline styles of a text begin and end, as the Markdown parser reads them.
import { paired } from "../markup/markdown.ts";
import { Marks } from "../markup/marks.ts";
import { type Range, type Region, scan } from "./syntax.ts";

export type Style = "bold" | "italic" | "underline" | "strike" | "spoiler" | "code";

/** A styled part with its marks. `inner` is the part between them. */
export interface Span extends Range {
  style: Style | "url";
  inner: Range;
}

const MAX_DEPTH = 16;

function innerCode(text: string, { from, to }: Region): Range {
  const code = text.slice(from, to);
  const block = /^(```(?:[\w+#.-]*\n)?)[^]*?(\n?```)$/.exec(code);
  const ticks = code.search(/[^`]/);
  return { from: from + (block?.[1]?.length ?? ticks), to: to - (block?.[2]?.length ?? ticks) };
}

/** Return the spans of a text, each before those inside it. A URL counts too, because a mark in it would break it. */
export function findSpans(text: string, offset = 0, depth = 0): Span[] {
  const marks = new Marks(text);
  const regions = new Map(scan(text).map((region) => [region.from, region]));
  const shifted = ({ from, to }: Range) => ({ from: from + offset, to: to + offset });
  const spans: Span[] = [];
  let at = 0;
  while (at < text.length) {
    const region = regions.get(at);
    const pair = depth < MAX_DEPTH ? paired(text, at, marks) : null;
    if (region?.kind === "code") spans.push({ ...shifted(region), style: "code", inner: shifted(innerCode(text, region)) });
    if (region?.kind === "url") spans.push({ ...shifted(region), style: "url", inner: shifted(region) });
    if (pair) {
      const markLength = (pair.end - at - pair.inner.length) / 2;
      const inner = shifted({ from: at + markLength, to: pair.end - markLength });
      spans.push({ ...shifted({ from: at, to: pair.end }), style: pair.type, inner });
      spans.push(...findSpans(pair.inner, inner.from, depth + 1));
    }
    at = region?.to ?? pair?.end ?? at + 1;
  }
  return spans;
}
