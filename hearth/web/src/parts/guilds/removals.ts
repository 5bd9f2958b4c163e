// A message when the person is removed from a community that is not on screen, or was while no client was open.
import { createEffect, on } from "solid-js";
import type { Id } from "../../core/api/types.ts";
import { shell } from "../../i18n/shell.ts";
import { guilds, lostMeanwhile, removalOf } from "../../store/guilds/guilds.ts";
import { hasLeft, place } from "../../store/shell/place.ts";
import { say } from "../../ui/toast.tsx";
import { lost } from "../../i18n/lost.ts";

function tell(id: Id, name: string): void {
  const removal = removalOf(id);
  if (!removal) return say(shell.removed({ name }), true);
  const { title, why } = lost.removal[removal];
  say(`${title({ name })}. ${why}`, true);
}

/** Watch the list of communities while the calling component is on screen. The page of a removed one explains itself. */
export function tellOfRemovals(): void {
  createEffect(() => lostMeanwhile().length && say(lost.meanwhile({ names: lostMeanwhile().join(", ") }), true));
  const names = () => Object.fromEntries(Object.values(guilds).map((one) => [one.id, one.name]));
  createEffect(
    on(names, (now, before) => {
      for (const [id, name] of Object.entries(before ?? {})) {
        if (!(id in now) && !hasLeft(id) && place().guild !== id) tell(id, name);
      }
    }),
  );
}
