// Opens and closes the thread beside a channel.
import type { Channel } from "../../core/api/types.ts";
import { place, setPanel } from "../../store/shell/place.ts";
import { tight, touch } from "../../ui/media.ts";
import { queryShown } from "../../ui/queryShown.ts";
import { navigate } from "../../ui/router.ts";
import { focusComposer } from "../messages/composer/active.ts";

/** Open a thread beside its channel, or in full view on small screens. */
export function openThread({ id, guild_id, parent_id }: Channel): void {
  if (tight()) return navigate(`/channels/${guild_id}/${id}`);
  navigate(`/channels/${guild_id}/${parent_id}/threads/${id}`);
  setPanel("none");
  if (!touch()) document.querySelector<HTMLElement>("[data-thread] [data-composer]")?.focus();
}

/** Handle a click on a thread's link, unless the click asks for another window. */
export function followThread(event: MouseEvent, thread: Channel): void {
  if (event.defaultPrevented || event.metaKey || event.ctrlKey || event.shiftKey) return;
  event.preventDefault();
  openThread(thread);
}

export function closeThread(): void {
  const { guild, channel, thread } = place();
  navigate(`/channels/${guild}/${channel}`);
  // A forum has no composer, so the post's link gets the focus back.
  queryShown(document, `main a[href$="/${thread}"]`)?.focus({ preventScroll: true });
  if (!touch()) focusComposer();
}
