// Finds the rows and cells of a table, as hearth/core/text/markdown_tables.py does.
// No cell is ever added or dropped. A line that doesn't fit ends the table, and stays ordinary text.
import { matchAt } from "./marks.ts";

export type Alignment = "start" | "center" | "end";

/** The sources of a table's cells, starting with the header. Later rows may be shorter. */
interface Table {
  rows: string[][];
  alignments: Alignment[];
  end: number;
}

const MAX_TABLE_COLUMNS = 20;

const LINE = /(\|[^|\n][^\n]*)\n?/y;
const RULE = /\|(?: *:?-+:? *\|)+ *(?:\n|$)/y;
const PIECE = /\\[^\n]|``[^\n]+?``|`[^`]+`|\|\|?/g;
const BORDER_ENDS = ["-+\n", "--\n", "==\n", "___\n", " |\n", "-|\n", "_|\n"];
const WORD = /[0-9A-Za-z\xc0-\u1fff\u3040-\ud7ff]/;

/** Return the table that starts at the beginning of a line. */
export function findTable(source: string, at: number): Table | null {
  const header = readRow(source, at);
  const columns = header.cells.length;
  if (columns < 2 || columns > MAX_TABLE_COLUMNS || !matchAt(RULE, source, header.end)) return null;
  // Drawings have a border on top, no words, or a rule below every row.
  if (BORDER_ENDS.some((border) => source.endsWith(border, at)) || !WORD.test(source.slice(at, header.end))) return null;
  const rules = readRow(source, header.end);
  if (rules.cells.length !== columns) return null;
  const rows = [header.cells];
  let { end } = rules;
  while (!matchAt(RULE, source, end)) {
    const row = readRow(source, end);
    if (!row.cells.length || row.cells.length > columns) break;
    rows.push(row.cells);
    end = row.end;
  }
  if (rows.length === 1 || (rows.length === 2 && matchAt(RULE, source, end))) return null;
  return { rows, alignments: rules.cells.map(alignmentOf), end };
}

function alignmentOf(rule: string): Alignment {
  if (!rule.endsWith(":")) return "start";
  return rule.startsWith(":") ? "center" : "end";
}

const trimSpaces = (text: string) => text.replace(/^ +|(?<! ) +$/g, "");

/** Return a line's cells, if it is a row, and its end. Code and spoilers may contain bars. */
function readRow(source: string, at: number): { cells: string[]; end: number } {
  const found = matchAt(LINE, source, at);
  if (!found?.[1]) return { cells: [], end: at };
  const line = found[1].slice(1);
  const cells: string[] = [];
  let start = 0;
  let inSpoiler = false;
  for (const { 0: piece, index } of line.matchAll(PIECE)) {
    if (piece === "||") inSpoiler = !inSpoiler;
    if (piece !== "|" || inSpoiler) continue;
    cells.push(trimSpaces(line.slice(start, index)));
    start = index + 1;
  }
  const isClosed = !trimSpaces(line.slice(start));
  return { cells: isClosed ? cells : [], end: at + found[0].length };
}
