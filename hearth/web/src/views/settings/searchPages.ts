// Searches settings pages by their names and the texts on them.
import { fold } from "../../core/text/words.ts";
import type { PageLink } from "../../parts/shell/settingsPages.ts";

function stringsIn(catalog: unknown): string[] {
  if (typeof catalog === "string") return [catalog];
  return catalog && typeof catalog === "object" ? Object.values(catalog).flatMap(stringsIn) : [];
}

/** Return the sections that match every word: first by name, then by their shortest matching text, which becomes the excerpt. */
export function searchPages(pages: PageLink[], query: string, textsByTab: Record<string, unknown> = {}): PageLink[] {
  const words = fold(query).split(/\s+/);
  const matches = (text: string) => words.every((word) => fold(text).includes(word));
  return pages
    .flatMap((page) => (page.sections ?? [page]).map((section) => ({ page, section })))
    .flatMap(({ page, section }): PageLink[] => {
      if (matches(section.name)) return [section];
      const [excerpt] = stringsIn([page.name, textsByTab[section.tab]])
        .filter((text) => matches(`${section.name} ${text}`))
        .toSorted((a, b) => a.length - b.length);
      return excerpt ? [{ ...section, excerpt }] : [];
    })
    .toSorted((a, b) => (a.excerpt?.length ?? 0) - (b.excerpt?.length ?? 0));
}
