// Gives a community to another member. Its owner must do that before they can leave or delete their account.
import { type JSX, Show } from "solid-js";
import { changeGuild } from "../../actions/guilds/guilds.ts";
import { createLoadedName } from "../../actions/users/loadedName.ts";
import { addFieldWords } from "../../core/api/refusals.ts";
import type { Id } from "../../core/api/types.ts";
import { community } from "../../i18n/community.ts";
import { confirm } from "../../parts/shell/dialogs.ts";
import { MemberField } from "../../parts/guilds/MemberField.tsx";
import { guilds, nameIn } from "../../store/guilds/guilds.ts";
import { myId } from "../../store/users/session.ts";
import { userName, users } from "../../store/users/users.ts";
import styles from "../settings/Settings.module.css";

const text = community.transfer;
addFieldWords({ USER_IS_DISABLED: text.disabled });

export function Transfer(props: { guildId: Id }): JSX.Element {
  const owner = () => guilds[props.guildId]?.owner_id ?? "";
  const ownerName = createLoadedName(() => props.guildId, owner);
  const ask = (id: Id) => {
    const name = nameIn(props.guildId, id);
    const title = guilds[props.guildId]?.name ?? "";
    confirm({
      title: text.question({ community: title, name }),
      text: text.warning({ name }),
      action: text.action,
      typed: title,
      run: () => changeGuild(props.guildId, { owner_id: id }),
    });
  };
  return (
    <div class={styles.section}>
      <h1>{text.title}</h1>
      <Show when={owner() === myId()} fallback={<p class="soft" role="status">{text.owner({ name: ownerName() ?? userName(undefined) })}</p>}>
        <p class="soft">{text.intro}</p>
        <MemberField label={text.member} guildId={props.guildId} eligible={(id) => id !== myId() && !users[id]?.bot} onChoose={ask} />
      </Show>
    </div>
  );
}
