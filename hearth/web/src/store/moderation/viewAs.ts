// The role or member as whom the person looks at a community. It only takes permissions away.
import { createSignal } from "solid-js";
import type { View, Viewer } from "../../core/moderation/desk.ts";
import { type Channel, ChannelType, type Id } from "../../core/api/types.ts";

export const [viewing, setViewing] = createSignal<{ guildId: Id; viewer: Viewer; view: View } | null>(null);

/** Return the permissions that the person keeps in a channel or a whole guild: all, unless they view it as somebody else. */
export function keptWhileViewing(guildId: Id | undefined, channel?: Channel): bigint {
  const now = viewing();
  if (!now || now.guildId !== guildId) return -1n;
  if (!channel) return BigInt(now.view.permissions);
  // The view has no archived threads. Public ones follow their channel.
  const follows = channel.type === ChannelType.PUBLIC_THREAD || channel.type === ChannelType.ANNOUNCEMENT_THREAD;
  return BigInt(now.view.channels[channel.id] ?? (follows ? now.view.channels[channel.parent_id ?? ""] : 0) ?? 0);
}
