// The rights of a bot in a community, in words, and the question before it is removed.
import { For, type JSX, Show } from "solid-js";
import { removeBot } from "../../actions/oauth/oauth.ts";
import type { GuildBot } from "../../core/oauth/oauth.ts";
import { P } from "../../core/guilds/permissions.ts";
import type { Id } from "../../core/api/types.ts";
import { oauth } from "../../i18n/oauth.ts";
import { roles } from "../../store/guilds/guilds.ts";
import { userName } from "../../store/users/users.ts";
import { confirm } from "../shell/dialogs.ts";
import { GROUPS, wordsOf } from "../guilds/roles/permissionWords.ts";
import styles from "./Bots.module.css";

const text = oauth.bots;

/** Return the names of those permissions that have an effect in Hearth. */
const named = (bits: bigint) => GROUPS.flatMap(([, some]) => some.filter((one) => bits & P[one]).map(wordsOf));

export function addedBy({ integration: { user } }: GuildBot): string {
  return user ? text.addedBy({ name: userName(user) }) : text.byOperator;
}

export function askToRemove(guildId: Id, { integration: { id, application } }: GuildBot): void {
  confirm({ title: text.removeTitle({ name: application.name }), text: text.removeText, action: text.remove, run: () => removeBot(guildId, id) });
}

function Chips(props: { names: string[] }): JSX.Element {
  return (
    <Show when={props.names.length}>
      <ul class={styles.chips}>
        <For each={props.names}>{(name) => <li>{name}</li>}</For>
      </ul>
    </Show>
  );
}

export function Rights(props: { guildId: Id; bot: GuildBot }): JSX.Element {
  const has = () => BigInt(props.bot.permissions);
  const everyone = () => BigInt(roles[props.guildId]?.[props.guildId]?.permissions ?? 0);
  const ordinary = () => (has() & everyone()) === everyone();
  const more = () => named(ordinary() ? has() & ~everyone() : has());
  const withheld = () => named(BigInt(props.bot.withheld));
  const sponsor = () => userName(props.bot.integration.user);
  const whole = () => {
    if (props.bot.paused) return <p class={styles.warn}>{text.paused}</p>;
    if (props.bot.stranded) return <p class={styles.warn}>{text.stranded({ name: sponsor() })}</p>;
    if (!props.bot.integration.application.bot) return <p>{text.onlyCommands}</p>;
    return has() & P.ADMINISTRATOR ? <p class={styles.warn}>{text.administrator}</p> : undefined;
  };
  return (
    <div class={styles.rights}>
      <Show when={!whole()} fallback={whole()}>
        <p>{!ordinary() ? (more().length ? text.only : text.nothing) : more().length ? text.more : text.ordinary}</p>
        <Chips names={more()} />
        <Show when={withheld().length && !props.bot.cap_deferred}>
          <details>
            <summary>{text.withheld({ count: withheld().length, name: sponsor() })}</summary>
            <Chips names={withheld()} />
          </details>
        </Show>
      </Show>
      <Show when={withheld().length && props.bot.cap_deferred && !props.bot.paused}>
        <p class={styles.warn}>{text.deferred({ name: sponsor() })}</p>
      </Show>
    </div>
  );
}
