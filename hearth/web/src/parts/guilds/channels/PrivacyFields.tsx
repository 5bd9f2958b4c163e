// The "Private channel" switch, with the roles and members who have access.
import { createEffect, createMemo, For, type JSX, on, Show } from "solid-js";
import { meetMembers } from "../../../actions/messages/messages.ts";
import { allowsView } from "../../../core/guilds/channels/privacy.ts";
import type { Id } from "../../../core/api/types.ts";
import { channelSettings as text } from "../../../i18n/channelSettings.ts";
import { nameIn } from "../../../store/guilds/guilds.ts";
import { IconButton } from "../../../ui/Button.tsx";
import { Switch } from "../../../ui/Field.tsx";
import { Face } from "../../users/Face.tsx";
import { MemberField } from "../MemberField.tsx";
import styles from "./channels.module.css";
import type { PrivacyDraft } from "./privacyDraft.ts";
import { RoleChips } from "./RoleChips.tsx";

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
        <MemberField label={text.membersWithAccess} guildId={guildId} onChoose={(id) => draft.setAccess(id, 1, true)} />
        <ul class={styles.chips}>
          <For each={memberIds()}>
            {(id) => (
              <li>
                <Face id={id} guildId={guildId} size={24} />
                <span class="cut">{nameIn(guildId, id)}</span>
                <Show when={draft.canRemove(id)}>
                  <IconButton
                    icon="close"
                    size={16}
                    label={text.remove({ name: nameIn(guildId, id) })}
                    onClick={() => draft.setAccess(id, 1, false)}
                  />
                </Show>
              </li>
            )}
          </For>
        </ul>
        <RoleChips guildId={guildId} isChecked={hasAccess} onChange={(id, on) => draft.setAccess(id, 0, on)} />
      </Show>
    </div>
  );
}
