// The part of a profile that explains an imported author, and lets their owner claim them.
import { type JSX, Show } from "solid-js";
import type { Id } from "../../core/api/types.ts";
import { claims } from "../../i18n/claims.ts";
import { mayIn } from "../../store/guilds/channels.ts";
import { guilds } from "../../store/guilds/guilds.ts";
import { users } from "../../store/users/users.ts";
import { Button } from "../../ui/Button.tsx";
import { navigate } from "../../ui/router.ts";
import { openDialog } from "../shell/dialogs.ts";
import { hideProfile } from "../users/profile.ts";
import styles from "./claims.module.css";

const text = claims.card;

export default function ImportedCard(props: { id: Id; guildId?: Id }): JSX.Element {
  const { id, guildId } = props;
  const gone = () => users[id]?.username === "deleted_user";
  const here = () => (!gone() && guilds[guildId ?? ""]?.features?.includes("IMPORTED") ? guildId : undefined);
  const then = (go: () => void) => () => {
    hideProfile();
    go();
  };
  return (
    <>
      <p>{gone() ? text.gone : users[id]?.bot ? text.bot : text.person}</p>
      <Show when={here()} keyed>
        {(guild) => (
          <div class={styles.ways}>
            <Show when={!users[id]?.bot}>
              <Button kind="primary" icon="user" onClick={then(() => openDialog({ kind: "claim", guildId: guild, authorId: id }))}>
                {text.me}
              </Button>
            </Show>
            <Show when={mayIn(guild, "ADMINISTRATOR")}>
              <Button icon="shield" onClick={then(() => navigate(`/settings/guild/${guild}/imported#${encodeURIComponent(users[id]?.username ?? "")}`))}>
                {text.manage}
              </Button>
            </Show>
          </div>
        )}
      </Show>
    </>
  );
}
