// The status texts of voice channels.
import { createStore, reconcile } from "solid-js/store";
import type { Id } from "../../core/api/types.ts";
import { channels, isVoice } from "../guilds/channels.ts";
import { addStore } from "../index.ts";

/** By channel ID. Undefined until the status is loaded. */
const [channelStatuses, setStatuses] = createStore<Record<Id, string | undefined>>({});
export { channelStatuses };

const forgetAll = () => setStatuses(reconcile({}));

addStore({
  reducers: {
    READY: forgetAll,
    GUILD_CREATE: forgetAll,
    CHANNEL_DELETE: ({ id }: { id: Id }) => setStatuses(id, undefined),
    CHANNEL_STATUSES(reply: { guild_id: Id; channels: { id: Id; status: string }[] }) {
      for (const channel of Object.values(channels)) {
        if (channel.guild_id === reply.guild_id && isVoice(channel)) setStatuses(channel.id, "");
      }
      for (const { id, status } of reply.channels) setStatuses(id, status);
    },
    VOICE_CHANNEL_STATUS_UPDATE: ({ id, status }: { id: Id; status: string | null }) => setStatuses(id, status ?? ""),
  },
});
