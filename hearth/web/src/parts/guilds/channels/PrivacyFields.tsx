// The "Private channel" switch, with the roles and members who have access.
import { createEffect, createMemo, type JSX, on, Show } from "solid-js";
import { meetMembers } from "../../../actions/messages/messages.ts";
import { allowsView } from "../../../core/guilds/channels/privacy.ts";
import type { Id } from "../../../core/api/types.ts";
import { channelSettings as text } from "../../../i18n/channelSettings.ts";
import { Switch } from "../../../ui/Field.tsx";
import { AccessList } from "./AccessList.tsx";
import styles from "./channels.module.css";
import type { PrivacyDraft } from "./privacyDraft.ts";

export function PrivacyFields(props: { draft: PrivacyDraft; isCategory: boolean }): JSX.Element {
  const { draft } = props;
  const { guildId } = draft;
  const hasAccess = (id: Id) => allowsView(draft.overwrites(), id);
  const memberIds = createMemo(() => draft.overwrites().flatMap(({ id, type }) => (type && hasAccess(id) ? id : [])));
  createEffect(on(memberIds, (ids) => meetMembers(guildId, ids)));
  return (
    <div class={styles.privacy}>
      <Switch
        label={props.isCategory ? text.privateCategory : text.privateChannel}
        hint={props.isCategory ? text.privateCategoryHint : text.privateChannelHint}
        checked={draft.isPrivate()}
        onChange={draft.setPrivate}
      />
      <Show when={draft.isPrivate()}>
        <AccessList
          guildId={guildId}
          selected={draft
            .overwrites()
            .map(({ id }) => id)
            .filter(hasAccess)}
          isLocked={(id) => !draft.canRemove(id)}
          onChange={draft.setAccess}
        />
      </Show>
    </div>
  );
}
