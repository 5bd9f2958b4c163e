// Finds out whether a DM is read-only, because its two people are no friends and share no community that allows it.
import { createEffect, createMemo, createSignal, on, onCleanup } from "solid-js";
import { loadProfile } from "../../../actions/users/profiles.ts";
import { type Channel, ChannelType, type Id, RelationshipType } from "../../../core/api/types.ts";
import { guilds } from "../../../store/guilds/guilds.ts";
import { type CommunityLock, dmLockOf, setCommunityLock } from "../../../store/users/dmLocks.ts";
import { relationships } from "../../../store/users/relationships.ts";
import { session } from "../../../store/users/session.ts";
import { settings } from "../../../store/users/settings.ts";
import { isStranger } from "../../../store/users/strangers.ts";
import { users } from "../../../store/users/users.ts";

function lockFor(shared: { id: Id }[] | undefined): CommunityLock | undefined {
  if (!shared) return undefined;
  if (!shared.length) return "stranger";
  return shared.every(({ id }) => settings.restricted_guilds.includes(id)) ? "privacy" : undefined;
}

/** Only the server knows all members of a large community. Until it has answered, the DM counts as open. */
export function watchReadOnlyDm(channel: Channel): void {
  const otherId = channel.type === ChannelType.DM ? channel.recipient_ids?.[0] : undefined;
  if (!otherId) return;
  const { id } = channel;
  const setLock = (lock?: CommunityLock) => setCommunityLock(id, lock);
  onCleanup(() => setLock());
  const restricted = createMemo(() => settings.restricted_guilds.join());
  const isExempt = createMemo(() => users[otherId]?.bot || relationships[otherId]?.type === RelationshipType.FRIEND);
  const isUnknown = createMemo(() => isStranger(otherId));
  const guildCount = createMemo(() => Object.keys(guilds).length);
  const [checks, setChecks] = createSignal(0);
  // No event says that they have joined a large community, but their next message does.
  createEffect(
    on(
      () => channel.last_message_id,
      () => dmLockOf(channel) && setChecks(checks() + 1),
      { defer: true },
    ),
  );
  createEffect(
    on([isExempt, isUnknown, restricted, guildCount, checks, () => session.sessionId], () => {
      if (isExempt() || !(isUnknown() || restricted())) return setLock();
      let isCurrent = true;
      onCleanup(() => (isCurrent = false));
      void loadProfile(otherId).then(
        (profile) => isCurrent && setLock(lockFor(profile.mutual_guilds)),
        () => isCurrent && setLock(),
      );
    }),
  );
}
