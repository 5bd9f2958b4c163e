// The replacement behind s/old/new.
import { scan } from "./syntax.ts";

/** Replace the first occurrence that cuts no tag. Return undefined if there is none. */
export function substitute(content: string, search: string, replacement: string): string | undefined {
  const tags = scan(content).filter((region) => region.kind === "tag");
  const cutsTag = (position: number) => tags.some(({ from, to }) => from < position && position < to);
  for (let from = content.indexOf(search); from >= 0; from = content.indexOf(search, from + 1)) {
    const to = from + search.length;
    if (!cutsTag(from) && !cutsTag(to)) return content.slice(0, from) + replacement + content.slice(to);
  }
  return undefined;
}
