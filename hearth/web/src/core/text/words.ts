// Text in the form in which searches and keywords compare it. The server does the same in core/text/words.py.

/** Invisible characters, accents, the optional marks of Hebrew, Arabic and Syriac, and nuktas. Other marks are letters. */
const IGNORED = /[\p{DI}\u0300-\u036f\u0483-\u0489\u0640\u093c\u09bc\u0a3c\u0abc\u0b3c\u1ab0-\u1aff\u1dc0-\u1dff\u20d0-\u20ff\ufe20-\ufe2f]|(?=\p{M})[\u0591-\u074a\u08ca-\u08ff]/gu;
/** Letters that people type in several ways, each followed by the spelling that stands for all. */
const VARIANTS = new Map(
  "ßss ςσ ıi łl øo đd ħh æae œoe ’' ʻ' ʼ' \u0671\u0627 \u0629\u0647 \u0649\u064a \u06cc\u064a \u06a9\u0643 \u05da\u05db \u05dd\u05de \u05df\u05e0 \u05e3\u05e4 \u05e5\u05e6 \u0901\u0902 ൺണ് ൻന് ർര് ൽല് ൾള്"
    .split(" ")
    .map((pair) => [pair[0], pair.slice(1)]),
);

/** Scripts in which a search finds any part of a run of letters. */
export const UNSPACED = String.raw`\p{sc=Han}\p{sc=Hiragana}\p{sc=Katakana}ー\p{sc=Hangul}\p{sc=Thai}\p{sc=Lao}\p{sc=Khmer}\p{sc=Myanmar}`;
/** Conjunctions, prepositions and articles that Arabic and Hebrew attach to a word. */
const PROCLITICS =
  /^(?:([\u0648\u0641]?)([\u0628\u0643\u0644]?)(\u0627\u0644|(?<=\u0644)\u0644)?(?=[\u0621-\u064a]{2})|(\u05d5?)(\u05db?\u05e9)?([\u05d1\u05db\u05dc\u05de]?)(\u05d4?)(?=[\u05d0-\u05ea]{2}))/d;

/** Return a text without case, width and accents. */
export function fold(text: string): string {
  if (/^[ -~]*$/.test(text)) return text.toLowerCase();
  const bare = text.normalize("NFKD").toLowerCase().replace(IGNORED, "").normalize("NFC");
  return bare.replace(/[^ -~]/gu, (char) => VARIANTS.get(char) ?? asciiDigit(char));
}

/** Return the value of a digit in any script, or any other character unchanged. */
function asciiDigit(char: string): string {
  let run = 0;
  while (/\p{Nd}/u.test(String.fromCodePoint((char.codePointAt(0) as number) - run))) run += 1;
  return run ? String((run - 1) % 10) : char;
}

/** "C++" and "C#" are words of their own. */
export const SIGNED_LETTER = String.raw`(?<![a-zA-Z0-9])[a-zA-Z](?:\+\+|#)(?![a-zA-Z])`;

/** Return whether a folded text has each word of a folded query that has a sign, such as ".net". */
export function hasSignedWords(text: string, query: string): boolean {
  const wanted = query.match(/(?<![a-z0-9.])\.[a-z][a-z0-9]*|(?<![a-z0-9])[a-z0-9]+(?:\+\+?|#)(?![a-z0-9+#])/g) ?? [];
  const patterns = [/(?<!\.)\.[a-z][a-z0-9]*/g, /(?<![a-z0-9])[a-z0-9]+(?:\+\+?|#)/g];
  return wanted.every((word) => patterns.some((pattern) => text.match(pattern)?.includes(word)));
}

/** Return a folded word without each of its prefixes. */
export function stems(word: string): string[] {
  return PROCLITICS.exec(word)?.indices?.flatMap((span) => (span?.[1] ? [word.slice(span[1])] : [])) ?? [];
}
