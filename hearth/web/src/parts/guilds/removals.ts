// A message when the person is removed from a community or group that is not on screen, or was while no client was open.
import { createEffect, on } from "solid-js";
import { ChannelType, type Id } from "../../core/api/types.ts";
import { shell } from "../../i18n/shell.ts";
import { channelName, privateList } from "../../store/guilds/channels.ts";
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

/** Watch the communities and groups while the calling component is on screen. The page of a removed one explains itself. */
export function tellOfRemovals(): void {
  createEffect(() => lostMeanwhile().length && say(lost.meanwhile({ names: lostMeanwhile().join(", ") }), true));
  const names = () => Object.fromEntries(Object.values(guilds).map((one) => [one.id, one.name]));
  onLoss(names, (id, name) => place().guild !== id && tell(id, name));
  // The notice gives no cause, because the person may have left on another device.
  onLoss(groupNames, (id, name) => place().channel !== id && say(lost.group.title({ name })));
}

function groupNames(): Record<Id, string> {
  const groups = privateList().filter((one) => one.type === ChannelType.GROUP_DM);
  return Object.fromEntries(groups.map((one) => [one.id, channelName(one)]));
}

/** Report each entry that disappears from `names`, unless the person has left it here. */
function onLoss(names: () => Record<Id, string>, report: (id: Id, name: string) => unknown): void {
  createEffect(
    on(names, (now, before) => {
      for (const [id, name] of Object.entries(before ?? {})) {
        if (!(id in now) && !hasLeft(id)) report(id, name);
      }
    }),
  );
}
