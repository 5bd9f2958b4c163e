// Notice when the channel on screen disappears, and decide what takes its place.
import { type Accessor, createEffect, createSignal, on, untrack } from "solid-js";
import { isUnmet, loadThread } from "../../../actions/threads/meeting.ts";
import { isAside } from "../../../core/threads/threads.ts";
import type { Channel, Id } from "../../../core/api/types.ts";
import { channels, signedName } from "../../../store/guilds/channels.ts";
import { guilds } from "../../../store/guilds/guilds.ts";
import { unsentIn } from "../../../store/messages/outbox.ts";
import { hasLeft, panel, place, setPanel } from "../../../store/shell/place.ts";
import { places } from "../../../store/shell/prefs.ts";
import { session } from "../../../store/users/session.ts";
import { path } from "../../../ui/router.ts";
import { createResource } from "../../../ui/loading/resource.ts";

/** A channel that was on screen, with the names that it had. */
export interface Seen {
  id: Id;
  /** "#general", or the name of a private conversation. */
  name: string;
  guildId: Id | null;
  guildName: string;
  isVoiceRoom: boolean;
}

export interface LostChannel {
  channelId: Id;
  /** Null if the channel was never shown here. */
  seen: Seen | null;
}

/** Return whether the path may name a thread that is still being loaded. */
export function isSought(): boolean {
  const { guild, channel } = place();
  return Boolean(channel && /^\d+$/.test(channel) && guilds[guild ?? ""] && isUnmet(channel));
}

/**
 * Return the channel that the path names and that can't be shown, or null.
 *
 * `current` is the channel on screen. `onward` is called if there is nothing to explain, to show another
 * place. A channel that disappears while somebody types must never lead there: the next composer would get
 * the rest of the sentence.
 */
export function lostChannel(current: Accessor<Channel | undefined>, onward: (guildId: Id | "@me") => void): Accessor<LostChannel | null> {
  const same = (a: LostChannel | null, b: LostChannel | null) => a?.channelId === b?.channelId && a?.seen === b?.seen;
  const [lost, setLost] = createSignal<LostChannel | null>(null, { equals: same });
  let seen: Seen | null = null;
  const matters = (id: Id, guildId: Id) => {
    if (unsentIn(id)) return true;
    if (hasLeft(id) || hasLeft(guildId)) return false;
    // The page opens where the person was last. If that channel is gone since, any other will do.
    return seen?.id === id || path() !== places()[""];
  };
  createResource(() => isSought() && place().channel, (id) => loadThread(id, { mayFail: true }));
  // READY says nothing about a thread that is archived or not joined.
  createEffect(
    on(
      () => session.sessionId,
      () => {
        const open = channels[place().thread ?? place().channel ?? ""];
        if (open && isAside(open)) void loadThread(open.id);
      },
      { defer: true },
    ),
  );
  createEffect(() => {
    const { guild, channel: id } = place();
    const channel = current();
    if (channel) {
      const name = signedName(channel);
      seen = { id: channel.id, name, guildId: channel.guild_id ?? null, guildName: guilds[channel.guild_id ?? ""]?.name ?? "", isVoiceRoom: Boolean(channel.temporary) };
    }
    if (guild === null || channel) return void setLost(null);
    if (isSought()) return void setLost(null);
    if (id && untrack(() => matters(id, guild))) return void setLost({ channelId: id, seen: seen?.id === id ? seen : null });
    setLost(null);
    onward(guild);
  });
  // These panels disappear with their channel. One that still counted as open would leave the page below it inert.
  createEffect(() => {
    if (lost() && ["pins", "media", "threads"].includes(panel())) setPanel("none");
  });
  return lost;
}
