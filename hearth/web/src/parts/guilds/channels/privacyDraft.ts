// Unsaved choices of who can see a channel.
import { createMemo, createSignal } from "solid-js";
import { applyPrivacy, deniesView, type PrivacyEdit } from "../../../core/guilds/channels/privacy.ts";
import { P } from "../../../core/guilds/permissions.ts";
import { sameRules } from "../../../core/guilds/channels/sync.ts";
import { ChannelType, type Id, type Overwrite } from "../../../core/api/types.ts";
import { permissionsIn } from "../../../store/guilds/channels.ts";
import { myId } from "../../../store/users/session.ts";

export type PrivacyDraft = ReturnType<typeof createPrivacyDraft>;

export function createPrivacyDraft(guildId: Id, saved: () => Overwrite[]) {
  const [edit, setEdit] = createSignal<PrivacyEdit>({});
  const withAccess = (id: Id, type: Overwrite["type"], allowed: boolean): PrivacyEdit => ({
    ...edit(),
    access: { ...edit().access, [id]: { type, allowed } },
  });
  const locksMeOut = (change: PrivacyEdit) => {
    const permission_overwrites = applyPrivacy(saved(), guildId, change);
    const channel = { id: "", type: ChannelType.TEXT, permission_overwrites };
    return !(permissionsIn(guildId, channel, myId()) & P.VIEW_CHANNEL);
  };
  const overwrites = createMemo(() =>
    applyPrivacy(saved(), guildId, locksMeOut(edit()) ? withAccess(myId(), 1, true) : edit()),
  );
  return {
    guildId,
    /** The overwrites to save. They include the user if nothing else gives them access. */
    overwrites,
    changed: () => !sameRules(overwrites(), saved()),
    isPrivate: () => deniesView(overwrites(), guildId),
    canRemove: (userId: Id) => userId !== myId() || !locksMeOut(withAccess(userId, 1, false)),
    setPrivate: (isPrivate: boolean) => setEdit({ ...edit(), isPrivate }),
    // Choosing people confirms the switch, also if it was only inherited from a category that changes later.
    setAccess: (id: Id, type: Overwrite["type"], allowed: boolean) =>
      setEdit({ ...withAccess(id, type, allowed), isPrivate: true }),
  };
}
