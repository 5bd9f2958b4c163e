// Lists as people type and paste them, on any keyboard.

/** Line breaks, tabs, and the commas and semicolons of all scripts. */
const SEPARATORS = String.raw`\n\r\t\u2028,;\u037e\u055d\u060c\u061b\u07f8\u104a\u1363\u1364\u1802\u1808\u3001\ua4fe\ua60d\ua6f5\ufe10\ufe11\ufe14\ufe50\ufe51\ufe54\uff0c\uff1b\uff64`;
const QUOTED = String.raw`"((?:[^"\n]|"")*)"|[“„«「]([^“”»」\n]*)[“”»」]|['‘]([^'‘’\n]*)['’]`;
const ENTRY = new RegExp(String.raw`(?:${QUOTED})(?=\s*(?:[${SEPARATORS}"“„«「'‘]|$))|[^\s${SEPARATORS}][^${SEPARATORS}]*`, "gu");
const LIST_MARKER = /^[ \t]*(?:[-*•–]|\d+[.)])[ \t]+/gm;

/** Return the distinct entries of a list or a JSON array. As in CSV, an entry in quotes keeps its separators. */
export function splitList(text: string): string[] {
  // A single marker may be part of its entry, as in "9. November".
  const unmarked = (text.match(LIST_MARKER)?.length ?? 0) > 1 ? text.replace(LIST_MARKER, "") : text;
  const entries = [...unmarked.replace(/^\s*\[\s*(["'].*)\]\s*$/s, "$1").matchAll(ENTRY)].map(
    ([bare, straight, curly, single]) => straight?.replaceAll('""', '"') ?? (curly ?? single ?? bare).trim(),
  );
  return [...new Set(entries.filter(Boolean))];
}

/** Like `splitList`, for entries that can't contain spaces or separators. */
export function splitTokens(text: string): string[] {
  return splitList(text).flatMap((entry) => splitList(entry.replace(/\s/g, ",")));
}

/** Return a text that `splitList` reads as these entries. */
export function joinList(entries: readonly string[], separator: string): string {
  const isPlain = (entry: string) =>
    !/^["“„«「'‘[]/.test(entry) && entry.search(LIST_MARKER) < 0 && splitList(entry)[0] === entry;
  return entries.map((entry) => (isPlain(entry) ? entry : `"${entry.replaceAll('"', '""')}"`)).join(separator);
}
