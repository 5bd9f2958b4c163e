// Where Markdown's marks close. A text is searched once per kind of mark, so parsing takes linear time.

/** Characters beside which an underscore is no mark. */
export const IN_WORD = /[\p{L}\p{M}\p{N}_]/u;

/** Try a sticky pattern at one place. */
export function matchAt(pattern: RegExp, source: string, at: number): RegExpExecArray | null {
  pattern.lastIndex = at;
  return pattern.exec(source);
}

/** Code spans and paired marks of one text. */
export class Marks {
  private readonly source: string;
  /** Where runs of backticks start, by their length. */
  private runs: Map<number, number[]> | null = null;
  /** For each mark: where a search that passes a position ends, plus 2; 0 is unknown. */
  private readonly known = new Map<string, Int32Array>();
  /** The run of backticks that was looked at last: its start and its end. */
  private ticks: [from: number, to: number] = [0, 0];

  constructor(source: string) {
    this.source = source;
  }

  /** Return the code span that opens at a backtick, or null if it never closes. */
  code(at: number): { text: string; end: number } | null {
    const { source } = this;
    if (at < this.ticks[0] || at >= this.ticks[1]) {
      let end = at + 1;
      while (source[end] === "`") end += 1;
      this.ticks = [at, end];
    }
    const ticks = this.ticks[1] - at;
    const close = this.run(ticks, at + ticks);
    if (close === undefined) return null;
    const inner = source.slice(at + ticks, close);
    return { text: inner.replace(/^ (?=`)|(?<=`) $/g, ""), end: close + ticks };
  }

  /** Return where a mark closes that opened right before `from`, or -1. */
  closing(from: number, mark: string): number {
    const { source } = this;
    const known = this.known.get(mark) ?? new Int32Array(source.length + 1);
    this.known.set(mark, known);
    const passed: number[] = [];
    let found = -1;
    for (let i = from; i < source.length; i += 1) {
      // A mark right at the start closes nothing, so its position says nothing about other searches.
      const first = i === from && source.startsWith(mark, i);
      if (!first) {
        const end = known[i] as number;
        if (end) {
          found = end - 2;
          break;
        }
        passed.push(i);
      }
      const next = this.step(i, mark, first);
      if (next.closes) {
        found = next.at;
        break;
      }
      i = next.at;
    }
    for (const i of passed) known[i] = found + 2;
    return found;
  }

  /** Look at one position: either the mark closes at `at`, or the search goes on after it. */
  private step(i: number, mark: string, first: boolean): { at: number; closes: boolean } {
    const { source } = this;
    if (source[i] === "\\") return { at: i + 1, closes: false };
    if (source[i] === "`") {
      const code = this.code(i);
      if (code) return { at: code.end - 1, closes: false };
    }
    if (first || !source.startsWith(mark, i)) return { at: i, closes: false };
    let at = i;
    if (mark.length === 1) {
      if (source[at + 1] === mark) {
        // Two of them are another mark's; three close both.
        if (source[at + 2] !== mark) return { at: at + 1, closes: false };
        at += 2;
      }
      const inWord = mark === "_" && IN_WORD.test(source[at + 1] ?? "");
      // A mark after a space opens the next pair, as in "5*3 is *fifteen*".
      if (/\s/.test(source[at - 1] as string)) return { at: source.length, closes: false };
      if (inWord) return { at, closes: false };
    } else if (mark !== "||") {
      // Of "***" the last two close.
      while (source[at + mark.length] === mark[0]) at += 1;
    }
    return { at, closes: true };
  }

  /** Return where the first run of so many backticks starts, at `from` or later. */
  private run(length: number, from: number): number | undefined {
    if (!this.runs) {
      this.runs = new Map();
      for (const found of this.source.matchAll(/`+/g)) {
        const starts = this.runs.get(found[0].length);
        if (starts) starts.push(found.index);
        else this.runs.set(found[0].length, [found.index]);
      }
    }
    const starts = this.runs.get(length) ?? [];
    let [low, high] = [0, starts.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((starts[middle] as number) >= from) high = middle;
      else low = middle + 1;
    }
    return starts[low];
  }
}
