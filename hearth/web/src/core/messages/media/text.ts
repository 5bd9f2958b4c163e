// Recognizes text files and decodes their beginning.

const PLAIN = "txt text log md markdown rst csv tsv srt vtt nfo tex reg lock gitignore readme license";
const CODE = `js jsx mjs cjs ts tsx mts py gd c h ino glsl cpp cc hpp cs java groovy kt kts scala dart swift go rs zig
  php rb ex exs lua luau sh bash zsh fish ps1 bat cmd sql r pl jl hs elm json jsonc json5 yaml yml toml ini conf cfg
  env properties dockerfile makefile cmake css scss less html xml svg vue svelte diff patch`;

/** Windows code pages, each with the languages in which it is the default. */
export const LEGACY_ENCODINGS: Record<string, RegExp> = {
  "windows-1250": /^(cs|hr|hu|pl|ro|sk|sl)\b/,
  "windows-1251": /^(be|bg|mk|ru|sr|uk)\b/,
  "windows-1253": /^el\b/,
  "windows-1254": /^tr\b/,
  "windows-1255": /^he\b/,
  "windows-1256": /^(ar|fa)\b/,
  shift_jis: /^ja\b/,
  "euc-kr": /^ko\b/,
  big5: /^zh-(TW|HK|Hant)/,
  gb18030: /^zh\b/,
  "windows-1252": /^/,
};

export function legacyEncodingOf(locale: string): string {
  return Object.entries(LEGACY_ENCODINGS).find(([, locales]) => locales.test(locale))?.[0] ?? "windows-1252";
}

/** Return the language for highlighting, "" for plain text, or undefined if the file is not text. */
export function textLanguage(filename: string, contentType = ""): string | undefined {
  const extension = filename.toLowerCase().replace(/\.\d+$/, "").split(".").at(-1) ?? "";
  if (CODE.split(/\s+/).includes(extension)) return extension;
  if (extension === "jsonl") return "json";
  return PLAIN.split(" ").includes(extension) || contentType.startsWith("text/") ? "" : undefined;
}

export interface DecodedText {
  text: string;
  /** The file is not Unicode, so the encoding is a guess. */
  isLegacy: boolean;
}

function unicodeEncoding(bytes: Uint8Array): string {
  if (bytes[0] === 0xff && bytes[1] === 0xfe) return "utf-16le";
  if (bytes[0] === 0xfe && bytes[1] === 0xff) return "utf-16be";
  return "utf-8";
}

function decode(bytes: Uint8Array, encoding: string, truncated: boolean): string {
  // A stream holds back a character that was cut in half.
  return new TextDecoder(encoding).decode(bytes, { stream: truncated });
}

/** Decode the first bytes of a file. Return null for binary data. */
export function decodeText(bytes: Uint8Array, truncated: boolean, legacyEncoding: string): DecodedText | null {
  const encoding = unicodeEncoding(bytes);
  let text = decode(bytes, encoding, truncated);
  const count = (pattern: RegExp) => text.match(pattern)?.length ?? 0;
  // A few stray bytes in a UTF-8 log must not garble all its other characters.
  const isLegacy = encoding === "utf-8" && count(/\ufffd/g) > count(/\P{ASCII}/gu) / 4;
  if (isLegacy) text = decode(bytes, legacyEncoding, truncated);

  // oxlint-disable-next-line no-control-regex -- Logs contain the color codes of terminals.
  text = text.replace(/\x1b\[[\d;]*[A-Za-z]/g, "").replace(/\r*\n|\r/g, "\n");
  const controls = /[^\P{Cc}\s]/gu;
  if (count(controls) > 1 + text.length / 20) return null;
  return { text: text.replace(controls, "").trimEnd(), isLegacy };
}

/** A matching line keeps this much before its first hit, and in all. */
const LEAD_CHARS = 16;
const LINE_CHARS = 120;

/** Return the lines with a search's words, in their order. Those with the most different words win. */
export function matchingLines(text: string, marker: (line: string) => [piece: string, hit: boolean][], limit: number): string {
  const matches = text.split("\n").flatMap((line, index) => {
    const pieces = marker(line);
    const hits = new Set(pieces.flatMap(([piece, hit]) => (hit ? [piece.toLowerCase()] : [])));
    if (!hits.size) return [];
    const [first, isHit] = pieces[0] ?? [""];
    const start = isHit ? 0 : Math.max(0, first.length - LEAD_CHARS);
    const end = start + LINE_CHARS;
    const part = `${start ? "…" : ""}${line.slice(start, end).trim()}${end < line.length ? "…" : ""}`;
    return [{ index, part, score: hits.size }];
  });
  const best = matches.toSorted((a, b) => b.score - a.score).slice(0, limit);
  return best.toSorted((a, b) => a.index - b.index).map(({ part }) => part).join("\n");
}
