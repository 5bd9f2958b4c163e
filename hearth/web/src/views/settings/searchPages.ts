// Searches settings pages by their names and the texts on them.
import { fold } from "../../core/text/words.ts";
import type { PageLink } from "./guildPages.ts";

function stringsIn(catalog: unknown): string[] {
  if (typeof catalog === "string") return [catalog];
  return catalog && typeof catalog === "object" ? Object.values(catalog).flatMap(stringsIn) : [];
}

/** Return the pages that match every word: first by name, then by their shortest matching text, which becomes the excerpt. */
export function searchPages(pages: PageLink[], query: string, textsByTab: Record<string, unknown> = {}): PageLink[] {
  const words = fold(query).split(/\s+/);
  const matches = (text: string) => words.every((word) => fold(text).includes(word));
  return pages
    .flatMap((page): PageLink[] => {
      if (matches(page.name)) return [page];
      const [excerpt] = stringsIn(textsByTab[page.tab])
        .filter((text) => matches(`${page.name} ${text}`))
        .toSorted((a, b) => a.length - b.length);
      return excerpt ? [{ ...page, excerpt }] : [];
    })
    .toSorted((a, b) => (a.excerpt?.length ?? 0) - (b.excerpt?.length ?? 0));
}
