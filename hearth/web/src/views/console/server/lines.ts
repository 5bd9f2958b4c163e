// The shapes of a graph. Each period is one unit wide, and the graph is 100 units high.

/** Return the line of these values and the area below it. A missing value is a gap in both. */
export function pathsOf(values: (number | undefined)[], top: number): { line: string; area: string } {
  let [line, area] = ["", ""];
  values.forEach((value, x) => {
    if (value === undefined) return;
    const y = Math.round(1000 * (1 - value / top)) / 10;
    const first = values[x - 1] === undefined;
    line += `${first ? "M" : "L"}${x} ${y}H${x + 1}`;
    area += `${first ? `M${x} 100` : ""}V${y}H${x + 1}${values[x + 1] === undefined ? "V100Z" : ""}`;
  });
  return { line, area };
}
