// The part of a bot's profile that says what it may do here, and leads managers to its limits.
import { type JSX, Show } from "solid-js";
import { createBackgroundResource } from "../../ui/loading/resource.ts";
import { botIn } from "../../actions/oauth/oauth.ts";
import type { Id } from "../../core/api/types.ts";
import { oauth } from "../../i18n/oauth.ts";
import { botChanges } from "../../store/bots/bots.ts";
import { mayIn } from "../../store/guilds/channels.ts";
import { memberOf } from "../../store/guilds/guilds.ts";
import { Button } from "../../ui/Button.tsx";
import { loaded } from "../../ui/loaded.ts";
import { navigate } from "../../ui/router.ts";
import { hideProfile } from "../users/profile.ts";
import styles from "./Bots.module.css";
import { addedBy, askToRemove, Rights } from "./Rights.tsx";

const text = oauth.bots;

export function BotCard(props: { guildId: Id; id: Id }): JSX.Element {
  const { guildId, id } = props;
  const [found] = createBackgroundResource(() => [botChanges[guildId], memberOf(guildId, id)?.roles.join()], () => botIn(guildId, id));
  const then = (step: () => void) => () => {
    step();
    hideProfile();
  };
  return (
    <Show when={loaded(found)}>
      {(bot) => (
        <section>
          <h3>{text.rights}</h3>
          <div class={styles.rights}>
            <Rights guildId={guildId} bot={bot()} />
            <p class="soft small">{addedBy(bot())}</p>
            <Show when={mayIn(guildId, "MANAGE_GUILD")} fallback={<p class="soft small">{text.askManager}</p>}>
              <div class={styles.buttons}>
                <Button icon="shield" onClick={then(() => navigate(`/settings/guild/${guildId}/bots#${id}`))}>
                  {text.limit}
                </Button>
                <Button kind="quiet" onClick={then(() => askToRemove(guildId, bot()))}>
                  {text.remove}
                </Button>
              </div>
            </Show>
          </div>
        </section>
      )}
    </Show>
  );
}
