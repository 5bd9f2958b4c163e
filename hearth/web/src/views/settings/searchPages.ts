// Searches settings pages by their names and the labels on them.
import { findLabel, labelOf, searchable, type SettingsIndex } from "../../parts/shell/settingsIndex.ts";
import type { PageLink } from "../../parts/shell/settingsPages.ts";

/** Return the sections that match every word: first by name, then by their best label, which becomes the excerpt. */
export function searchPages(pages: PageLink[], query: string, area: string, index: SettingsIndex = {}): PageLink[] {
  const words = searchable(query).split(" ").filter(Boolean);
  const hasAll = (text: string, wanted: string[]) => wanted.every((word) => searchable(text).includes(word));
  if (!words.length) return [];
  return pages
    .flatMap((page) => (page.sections ?? [page]).map((section) => ({ page, section })))
    .flatMap(({ page, section }) => {
      if (hasAll(section.name, words)) return { link: section, rank: -2 };
      if (hasAll(`${page.name} ${section.name}`, words)) return { link: { ...section, excerpt: page.name }, rank: -1 };
      const match = findLabel(index[`${area}/${section.tab}`] ?? [], query);
      if (!match || !hasAll(section.name, match.rest)) return [];
      return { link: { ...section, excerpt: labelOf(match) ?? match.label.text }, rank: match.rank };
    })
    .toSorted((a, b) => a.rank - b.rank)
    .map(({ link }) => link);
}
