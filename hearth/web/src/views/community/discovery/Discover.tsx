// Discover: the stages that are live, and the communities on this server that want to be found.
import { createEffect, createSignal, For, type JSX, on, Show } from "solid-js";
import { createResource } from "../../../ui/loading/resource.ts";
import { findGuilds, joinListed, type Listed, listLiveStages } from "../../../actions/community/outside.ts";
import { reasonOf } from "../../../core/api/refusal.ts";
import type { Id } from "../../../core/api/types.ts";
import { outside } from "../../../i18n/discovery.ts";
import { shell } from "../../../i18n/shell.ts";
import { openDialog } from "../../../parts/shell/dialogs.ts";
import { guilds } from "../../../store/guilds/guilds.ts";
import { Button } from "../../../ui/Button.tsx";
import { TextField } from "../../../ui/Field.tsx";
import { calm, loaded } from "../../../ui/loaded.ts";
import { navigate } from "../../../ui/router.ts";
import { attempt } from "../../../ui/toast.tsx";
import { ListedCard } from "./ListedCard.tsx";
import { createLoadReporter } from "../../../ui/loading/failures.ts";
import styles from "./outside.module.css";
import { createEntrySignal } from "../../../ui/history/entries.ts";

const text = outside.discover;

/** While somebody types, the search runs once in this time. */
const TYPING_MS = 600;

export default function Discover(): JSX.Element {
  const [query, setQuery] = createEntrySignal("discover.query", "");
  const [found, setFound] = createSignal<{ guilds: Listed[]; total: number; query: string }>();
  const [error, setError] = createSignal("");
  const [stages] = createResource(listLiveStages);
  const wanted = calm(() => query().trim(), TYPING_MS);
  const report = createLoadReporter();
  const load = async (before: Listed[]) => {
    const asked = wanted();
    try {
      const page = await findGuilds(asked, before.length);
      if (asked !== wanted()) return;
      // The order can change between two pages.
      const fresh = page.guilds.filter((one) => !before.some((known) => known.id === one.id));
      setFound({ guilds: [...before, ...fresh], total: fresh.length ? page.total : before.length, query: asked });
      setError("");
      report();
    } catch (failure) {
      setError(reasonOf(failure));
      report(failure, () => load(asked === wanted() ? before : []));
    }
  };
  createEffect(on(wanted, () => void load([])));
  return (
    <div class={styles.page} data-fills data-region>
      <TextField label={text.search} type="search" maxlength="100" placeholder={text.example} error={error()} value={query()} onInput={(event) => setQuery(event.currentTarget.value)} />
      <Show when={!query().trim() && loaded(stages)?.length}>
        <section>
          <h2>{text.stages}</h2>
          <ul class={styles.cards}>
            <For each={loaded(stages)}>
              {(stage) => (
                <li class={styles.card}>
                  <p class={styles.where}>
                    <span class={styles.live}>{shell.channels.live}</span>
                    <span class="cut">{stage.guild.name}</span>
                  </p>
                  <h3 dir="auto">{stage.instance.topic}</h3>
                  <footer>
                    <span class="soft small">{text.listening({ count: stage.participant_count })}</span>
                    <Enter guild={stage.guild} channelId={stage.channel.id} />
                  </footer>
                </li>
              )}
            </For>
          </ul>
        </section>
      </Show>
      <Show when={found()}>
        {(page) => (
          <section>
            <h2>{text.communities}</h2>
            <p class="soft" role="status">
              {page().total ? text.found({ count: page().total }) : page().query ? text.notFound : text.none}
            </p>
            <ul class={styles.cards}>
              <For each={page().guilds}>
                {(guild) => (
                  <li>
                    <ListedCard guild={guild}>
                      <Enter guild={guild} />
                    </ListedCard>
                  </li>
                )}
              </For>
            </ul>
            <Show when={page().guilds.length < page().total}>
              <Button data-more onClick={() => void load(page().guilds)}>{text.more}</Button>
            </Show>
          </section>
        )}
      </Show>
    </div>
  );
}

/** Opens a community, after joining it if necessary. */
function Enter(props: { guild: Listed; channelId?: Id }): JSX.Element {
  const [busy, setBusy] = createSignal(false);
  const { id, name } = props.guild;
  const enter = async () => {
    const path = `/channels/${id}${props.channelId ? `/${props.channelId}` : ""}`;
    if (guilds[id] || (await joinListed(id))) navigate(path);
    else openDialog({ kind: "requests", guildId: id });
  };
  const click = async () => {
    setBusy(true);
    await attempt(enter);
    setBusy(false);
  };
  return (
    <Button kind={guilds[id] ? "quiet" : "plain"} busy={busy()} aria-label={(guilds[id] ? text.openNamed : text.joinNamed)({ name })} onClick={() => void click()}>
      {guilds[id] ? text.open : text.join}
    </Button>
  );
}
