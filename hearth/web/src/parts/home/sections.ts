// Which conversations the home list shows, and under which heading. Each appears once.
import { createMemo } from "solid-js";
import { compare } from "../../core/api/snowflake.ts";
import type { Channel, Id } from "../../core/api/types.ts";
import { isAside, isThread } from "../../core/threads/threads.ts";
import { channels, hasMessageAccess, privateList } from "../../store/guilds/channels.ts";
import { draftIds } from "../../store/messages/drafts.ts";
import { mutedChannel } from "../../store/notifications/notify.ts";
import { isOpenChannel } from "../../store/shell/place.ts";
import { favoriteIds } from "../../store/users/favorites.ts";
import { narrow } from "../../ui/media.ts";

export type Sections = Record<"drafts" | "favorites" | "threads" | "dms", () => Channel[]>;

const lastActivity = (channel: Channel) => channel.last_message_id ?? channel.id;
const reachable = (ids: Iterable<Id>) => [...ids].flatMap((id) => (hasMessageAccess(channels[id]) && channels[id]) || []);
const sameIds = (a: Set<Id>, b: Set<Id>) => a.size === b.size && [...a].every((id) => b.has(id));

export function createSections(): Sections {
  const drafted = createMemo(
    (before: Set<Id>) => {
      // Beside the list, the open conversation keeps its row while the user types and sends.
      const isPinned = (id: Id) => !narrow() && isOpenChannel(id);
      return new Set([...[...before].filter(isPinned), ...draftIds().filter((id) => !isPinned(id))]);
    },
    new Set<Id>(),
    { equals: sameIds },
  );
  const isListedAbove = ({ id }: Channel) => favoriteIds().has(id) || drafted().has(id);
  const followed = createMemo(() =>
    Object.values(channels).filter((one) => isThread(one) && !isAside(one) && hasMessageAccess(one) && !mutedChannel(one)),
  );
  return {
    favorites: createMemo(() => reachable(favoriteIds())),
    drafts: createMemo(() => reachable(drafted()).filter(({ id }) => !favoriteIds().has(id))),
    threads: createMemo(() =>
      followed()
        .filter((one) => !isListedAbove(one))
        .toSorted((a, b) => compare(lastActivity(b), lastActivity(a))),
    ),
    dms: createMemo(() => privateList().filter((one) => !isListedAbove(one))),
  };
}
