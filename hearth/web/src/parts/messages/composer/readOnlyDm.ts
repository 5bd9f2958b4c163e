// Finds out whether a DM is read-only, because its two people are no friends and share no community.
import { type Accessor, createEffect, createMemo, createSignal, on, onCleanup } from "solid-js";
import { createStore } from "solid-js/store";
import { loadProfile } from "../../../actions/users/profiles.ts";
import { type Channel, ChannelType, type Id } from "../../../core/api/types.ts";
import { guilds } from "../../../store/guilds/guilds.ts";
import { session } from "../../../store/users/session.ts";
import { isStranger } from "../../../store/users/strangers.ts";
import { users } from "../../../store/users/users.ts";

/** The result for each DM whose composer is shown, so that the header needs no request of its own. */
const [readOnlyDms, setReadOnlyDms] = createStore<Record<Id, boolean>>({});

export const isReadOnlyDm = (channelId: Id): boolean => readOnlyDms[channelId] === true;

/** Only the server knows all members of a large community. Until it has answered, the DM counts as open. */
export function createReadOnlyDm(channel: Channel): Accessor<boolean> {
  const otherId = channel.type === ChannelType.DM ? channel.recipient_ids?.[0] : undefined;
  if (!otherId) return () => false;
  const { id } = channel;
  const isReadOnly = () => isReadOnlyDm(id);
  const setReadOnly = (value: boolean) => setReadOnlyDms(id, value);
  onCleanup(() => setReadOnly(false));
  const isInDoubt = createMemo(() => !users[otherId]?.bot && isStranger(otherId));
  const guildCount = createMemo(() => Object.keys(guilds).length);
  const [checks, setChecks] = createSignal(0);
  // No event says that they have joined a large community, but their next message does.
  createEffect(
    on(
      () => channel.last_message_id,
      () => isReadOnly() && setChecks(checks() + 1),
      { defer: true },
    ),
  );
  createEffect(
    on([isInDoubt, guildCount, checks, () => session.sessionId], () => {
      if (!isInDoubt()) return setReadOnly(false);
      let isCurrent = true;
      onCleanup(() => (isCurrent = false));
      void loadProfile(otherId).then(
        (profile) => isCurrent && setReadOnly(profile.mutual_guilds?.length === 0),
        () => isCurrent && setReadOnly(false),
      );
    }),
  );
  return isReadOnly;
}
