// Builds a menu from groups of conditional items.
import type { MenuItem } from "../../ui/Menu.tsx";

export type Section = (MenuItem | false | undefined)[];

/** Drop the items that do not apply, and draw a separator between the remaining sections. */
export function joinSections(...sections: Section[]): MenuItem[] {
  return sections
    .map((section) => section.filter((item): item is MenuItem => Boolean(item)))
    .filter((items) => items.length)
    .flatMap((items, section) => items.map((item, index) => ({ ...item, apart: section > 0 && index === 0 })));
}
