// Decides which of the header's commands are icons, and which go into its menu.

/** Commands move into the menu from the highest rank down. */
export const Rank = { ALWAYS: 0, FREQUENT: 1, COMMON: 2, RARE: 3, MENU_ONLY: 4 } as const;

/** Split commands between `slots` icons and a menu, whose button takes a slot too. Both keep their order. */
export function fitCommands<T extends { rank: number }>(commands: T[], slots: number, maxRank: number) {
  const eligible = commands.filter(({ rank }) => rank <= maxRank).toSorted((a, b) => a.rank - b.rank);
  const needsMenu = eligible.length < commands.length || commands.length > slots;
  const iconCount = needsMenu ? slots - 1 : slots;
  const shown = new Set(eligible.filter(({ rank }, index) => rank === Rank.ALWAYS || index < iconCount));
  return { icons: commands.filter((one) => shown.has(one)), menu: commands.filter((one) => !shown.has(one)) };
}
