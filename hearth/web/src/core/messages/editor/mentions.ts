// Turns names that were typed in full, such as "@ann" or "#general", into mentions.
import { UNSPACED } from "../../text/words.ts";
import { type Doc, masked, type Token } from "./document.ts";
import { contains, overlaps, scan } from "./syntax.ts";

/** Maps a normalized "@name" or "#name" to its tag, or to null if the name is ambiguous or reserved. */
export type Directory = Map<string, string | null>;
export type DirectoryEntry = [name: string, wire: string];

const MAX_NAME_LENGTH = 101;
const RESERVED = ["@everyone", "@here", "@silent"];

const LETTER = String.raw`[\p{L}\p{M}\p{N}]`;
/** The start of a URL that the renderer does not link, such as "example.org/users/". */
const URL_PATH = String.raw`(?:\.\w{2,12}|:/)/[\w./~%?=&-]{0,200}`;
/** The rest of a masked link's label, as in "[@ann](https://example.org)". */
const LINK_LABEL = String.raw`[^\[\]\n]{1,100}\]\(<?https?:`;
/** Rules out emails, URLs, link labels and entities. Scripts without spaces may touch the sigil. */
const SIGIL = new RegExp(
  `[@#](?<!(?:(?![${UNSPACED}\ufe0f])${LETTER}|[@#&]|${URL_PATH}).)(?=\\S)(?!${LINK_LABEL})`,
  "gu",
);
const OPEN_UNDERSCORE = /(?<!\w)_{1,3}[^_]*$/;
/** Matches where a name goes on, as after "@ann" in "@anna" or "@ann.lee". A Latin name ends before "さん". */
const CONTINUATION = new RegExp(`(?!(?<=\\w)[${UNSPACED}])[._@/-]?${LETTER}`, "uy");

const normalize = (name: string) => name.normalize("NFC").toLowerCase();

/** Build a directory. Usernames are unique, so they win over display names and roles. */
export function createDirectory(usernames: DirectoryEntry[], otherNames: DirectoryEntry[]): Directory {
  const directory: Directory = new Map();
  for (const [name, wire] of otherNames) {
    const key = normalize(name);
    directory.set(key, directory.has(key) && directory.get(key) !== wire ? null : wire);
  }
  for (const [name, wire] of usernames) directory.set(normalize(name), wire);
  for (const name of RESERVED) directory.set(name, null);
  return directory;
}

/** Return the positions of each "@" and "#" that can start a mention. */
export function sigilPositions(text: string): number[] {
  // The empty composer of the first page needn't compile the pattern.
  if (!/[@#]/.test(text)) return [];
  const regions = scan(text);
  return [...text.matchAll(SIGIL)]
    .map((match) => match.index)
    .filter((from) => !regions.some((region) => overlaps(region, { from, to: from + 1 })));
}

function longestName(text: string, from: number, directory: Directory): Token | undefined {
  for (let to = Math.min(text.length, from + MAX_NAME_LENGTH); to > from + 1; to -= 1) {
    const wire = directory.get(normalize(text.slice(from, to)));
    CONTINUATION.lastIndex = to;
    if (wire === undefined || CONTINUATION.test(text)) continue;
    // "@ann_" is another username, unless the underscore closes italics.
    if (text[to] === "_" && !OPEN_UNDERSCORE.test(text.slice(0, from))) continue;
    return wire ? { from, to, wire } : undefined;
  }
  return undefined;
}

/** Return the document with a token for each typed name that means exactly one member, role or channel. */
export function resolveTyped(doc: Doc, directory: Directory): Doc {
  const text = masked(doc);
  const tokens = [...doc.tokens];
  for (const from of sigilPositions(text)) {
    const token = longestName(text, from, directory);
    if (!token || tokens.some((other) => overlaps(other, token))) continue;
    if (!doc.untouched.some((range) => contains(range, token))) tokens.push(token);
  }
  return { ...doc, tokens: tokens.sort((a, b) => a.from - b.from) };
}

/** Return the first word of each "@name" outside tokens, to search for members that are not loaded. */
export function memberQueries(doc: Doc): string[] {
  const text = masked(doc);
  const names = sigilPositions(text)
    .flatMap((from) => /^@[\p{L}\p{M}\p{N}_.]{0,31}[\p{L}\p{M}\p{N}]/u.exec(text.slice(from)) ?? [])
    .map(normalize);
  return [...new Set(names)].filter((name) => !RESERVED.includes(name)).map((name) => name.slice(1));
}
