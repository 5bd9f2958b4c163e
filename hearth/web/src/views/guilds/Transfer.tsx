// Gives a community to another member. Its owner must do that before they can leave or delete their account.
import { type JSX, Show } from "solid-js";
import { changeGuild } from "../../actions/guilds/guilds.ts";
import { createLoadedName } from "../../actions/users/loadedName.ts";
import { addFieldWords } from "../../core/api/refusals.ts";
import type { Id } from "../../core/api/types.ts";
import { community } from "../../i18n/community.ts";
import { dialogs } from "../../i18n/dialogs.ts";
import { draftOf } from "../../parts/shell/drafts.ts";
import { ProofDialog } from "../../parts/users/Proof.tsx";
import { MemberField } from "../../parts/guilds/MemberField.tsx";
import { guilds, nameIn } from "../../store/guilds/guilds.ts";
import { myId } from "../../store/users/session.ts";
import { userName, users } from "../../store/users/users.ts";
import { TextField } from "../../ui/Field.tsx";
import styles from "../settings/Settings.module.css";

const text = community.transfer;
addFieldWords({ USER_IS_DISABLED: text.disabled });

export function Transfer(props: { guildId: Id }): JSX.Element {
  const owner = () => guilds[props.guildId]?.owner_id ?? "";
  const ownerName = createLoadedName(() => props.guildId, owner);
  // As drafts, these survive a proof at a provider.
  const heir = draftOf(`${props.guildId}.heir`, () => "");
  const typed = draftOf(`${props.guildId}.heir.confirmation`, () => "");
  const title = () => guilds[props.guildId]?.name ?? "";
  const close = () => {
    heir.clear();
    typed.clear();
  };
  return (
    <div class={styles.section}>
      <h1>{text.title}</h1>
      <Show when={owner() === myId()} fallback={<p class="soft" role="status">{text.owner({ name: ownerName() ?? userName(undefined) })}</p>}>
        <p class="soft">{text.intro}</p>
        <MemberField label={text.member} guildId={props.guildId} eligible={(id) => id !== myId() && !users[id]?.bot} onChoose={(id) => heir.set(id)} />
      </Show>
      <Show when={heir()}>
        <ProofDialog
          bad
          title={text.question({ community: title(), name: nameIn(props.guildId, heir()) })}
          intro={text.takeBack}
          action={text.action}
          waiting={typed().trim() !== title().trim()}
          run={(password) => changeGuild(props.guildId, { owner_id: heir(), password })}
          onClose={close}
        >
          <TextField label={dialogs.confirm.type({ name: title() })} autocomplete="off" value={typed()} onInput={(event) => typed.set(event.currentTarget.value)} />
        </ProofDialog>
      </Show>
    </div>
  );
}
