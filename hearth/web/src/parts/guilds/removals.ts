// A message when the person is removed from a community that is not on screen, or was while no client was open.
import { createEffect, on } from "solid-js";
import type { Id } from "../../core/api/types.ts";
import { shell } from "../../i18n/shell.ts";
import { guilds, lostMeanwhile, removalOf } from "../../store/guilds/guilds.ts";
import { hasLeft, place } from "../../store/shell/place.ts";
import { say } from "../../ui/toast.tsx";

const tellBriefly = (name: string) => say(shell.removed({ name }), true);

async function tell(id: Id, name: string): Promise<void> {
  const removal = removalOf(id);
  if (!removal) return tellBriefly(name);
  // Loaded when needed, because most people never see these texts.
  const { title, why } = (await import("../../i18n/lost.ts")).lost.removal[removal];
  say(`${title({ name })}. ${why}`, true);
}

async function tellLater(names: string[]): Promise<void> {
  say((await import("../../i18n/lost.ts")).lost.meanwhile({ names: names.join(", ") }), true);
}

/** Watch the list of communities while the calling component is on screen. The page of a removed one explains itself. */
export function tellOfRemovals(): void {
  createEffect(() => lostMeanwhile().length && void tellLater(lostMeanwhile()).catch(() => lostMeanwhile().forEach(tellBriefly)));
  const names = () => Object.fromEntries(Object.values(guilds).map((one) => [one.id, one.name]));
  createEffect(
    on(names, (now, before) => {
      for (const [id, name] of Object.entries(before ?? {})) {
        if (!(id in now) && !hasLeft(id) && place().guild !== id) tell(id, name).catch(() => tellBriefly(name));
      }
    }),
  );
}
