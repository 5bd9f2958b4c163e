// The bots of a community: what each may do, and how to limit, take over or remove it.
import { createEffect, createSignal, For, type JSX, onMount, Show, Suspense } from "solid-js";
import { createResource } from "../../ui/loading/resource.ts";
import { createStore, reconcile } from "solid-js/store";
import { listBots, takeOverBot } from "../../actions/oauth/oauth.ts";
import type { GuildBot } from "../../core/oauth/oauth.ts";
import type { Id } from "../../core/api/types.ts";
import { oauth } from "../../i18n/oauth.ts";
import { settings } from "../../i18n/settings.ts";
import { ApplicationIcon } from "../../parts/bots/Application.tsx";
import own from "../../parts/bots/Bots.module.css";
import { addedBy, askToRemove, Rights } from "../../parts/bots/Rights.tsx";
import { confirm } from "../../parts/shell/dialogs.ts";
import { botChanges } from "../../store/bots/bots.ts";
import { mayIn } from "../../store/guilds/channels.ts";
import { limitDraft } from "../../store/bots/commands.ts";
import { myId } from "../../store/users/session.ts";
import { Button } from "../../ui/Button.tsx";
import { loaded } from "../../ui/loaded.ts";
import { follow, hash, navigate } from "../../ui/router.ts";
import { LoadError } from "../../ui/loading/LoadError.tsx";
import styles from "../settings/Settings.module.css";
import { CommandLimits } from "../../parts/bots/commands/CommandLimits.tsx";

const text = oauth.bots;

export default function Bots(props: { guildId: Id }): JSX.Element {
  const [found] = createResource(() => [botChanges[props.guildId]], () => listBots(props.guildId));
  // A store keeps the card of each bot, so an open editor survives a reload of the list.
  const [bots, setBots] = createStore<(GuildBot & { id: Id })[]>([]);
  createEffect(() => {
    const now = found.state === "ready" && found.latest;
    if (!now) return;
    setBots(reconcile(now.bots.map((bot) => ({ ...bot, id: bot.integration.id }))));
  });
  return (
    <div class={styles.section}>
      <h1>{settings.communityTabs.bots}</h1>
      <LoadError of={found} />
      <Show when={loaded(found)}>
        <p class="soft">{text.limited}</p>
        <ul class={own.list}>
          <For each={bots} fallback={<li class="soft">{text.none}</li>}>
            {(bot) => <Card guildId={props.guildId} bot={bot} />}
          </For>
        </ul>
        <p class="soft">{text.builtIn({ link: <a href={`/settings/guild/${props.guildId}/automations`} onClick={follow}>{settings.communityTabs.automations}</a> })}</p>
        <p class="soft">{text.own({ link: <a href="/settings/applications" onClick={follow}>{text.ownLink}</a> })}</p>
        <Show when={mayIn(props.guildId, "MANAGE_WEBHOOKS")}>
          <p class="soft">{text.webhooks({ link: <a href={`/settings/guild/${props.guildId}/webhooks`} onClick={follow}>{text.webhooksLink}</a> })}</p>
        </Show>
      </Show>
    </div>
  );
}

function Card(props: { guildId: Id; bot: GuildBot }): JSX.Element {
  const id = props.bot.integration.id;
  const application = () => props.bot.integration.application;
  const [limiting, setLimiting] = createSignal(Object.keys(limitDraft(props.guildId, id)).length > 0);
  const mayLimit = () => mayIn(props.guildId, "MANAGE_ROLES");
  const takeOver = () =>
    confirm({ title: text.takeOverTitle({ name: application().name }), text: text.takeOverText, action: text.takeOver, run: () => takeOverBot(props.guildId, id) });
  let card!: HTMLLIElement;
  onMount(() => hash() === id && card.scrollIntoView({ block: "nearest" }));
  return (
    <li ref={card} class={styles.part}>
      <div class={own.head}>
        <ApplicationIcon application={application()} size={40} />
        <div class="grow">
          <h2>{application().name}</h2>
          <p class="soft small">{addedBy(props.bot)}</p>
        </div>
      </div>
      <Rights guildId={props.guildId} bot={props.bot} />
      <div class={own.buttons}>
        <Show when={mayLimit() && props.bot.role_id}>
          {(roleId) => <Button onClick={() => navigate(`/settings/guild/${props.guildId}/roles#${roleId()}`)}>{text.permissions}</Button>}
        </Show>
        <Show when={mayLimit()}>
          <Button aria-expanded={limiting()} onClick={() => setLimiting(!limiting())}>
            {text.commands}
          </Button>
        </Show>
        <Show when={props.bot.paused || props.bot.integration.user?.id !== myId()}>
          <Button onClick={takeOver}>{text.takeOver}</Button>
        </Show>
        <Button kind="quiet" onClick={() => askToRemove(props.guildId, props.bot)}>
          {text.remove}
        </Button>
      </div>
      <Show when={limiting()}>
        <Suspense>
          <CommandLimits guildId={props.guildId} applicationId={id} />
        </Suspense>
      </Show>
    </li>
  );
}
