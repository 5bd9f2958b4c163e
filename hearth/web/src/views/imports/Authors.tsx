// The page for administrators of an imported community: requests, the invitation, and all authors.
import { createEffect, createSignal, For, type JSX, on, Show } from "solid-js";
import { createStore, reconcile } from "solid-js/store";
import { type Author, type AuthorPage, listAuthors, steerAuthor } from "../../actions/imports/claims.ts";
import { reasonOf } from "../../core/api/refusal.ts";
import type { Id } from "../../core/api/types.ts";
import { claims } from "../../i18n/claims.ts";
import { common } from "../../i18n/common.ts";
import styles from "../../parts/imports/claims.module.css";
import { PersonName } from "../../parts/moderation/members/PersonName.tsx";
import { versionOf } from "../../store/moderation/cases.ts";
import { roles } from "../../store/guilds/guilds.ts";
import { Button } from "../../ui/Button.tsx";
import { SelectField, TextField } from "../../ui/Field.tsx";
import { calm } from "../../ui/loaded.ts";
import { hash } from "../../ui/router.ts";
import { attempt } from "../../ui/toast.tsx";
import page from "../settings/Settings.module.css";
import { AuthorRow, RequestCard } from "./AuthorRow.tsx";
import { Invitation } from "./Invitation.tsx";

const text = claims.authors;
const PAGE = 50;

/** Return the name behind the "#", with which a profile opens this page. */
const nameInAddress = () => new URLSearchParams(`name=${hash()}`).get("name") ?? "";

export default function Authors(props: { guildId: Id }): JSX.Element {
  const [typed, setTyped] = createSignal(nameInAddress());
  const [filter, setFilter] = createSignal("");
  const [first, setFirst] = createSignal<AuthorPage>();
  const [authors, setAuthors] = createStore<Author[]>([]);
  const [more, setMore] = createSignal(false);
  const [error, setError] = createSignal("");
  const query = calm(typed, 250);
  let round = 0;

  /** Load the list from its start, with at least `count` authors if there are so many. */
  const load = async (count: number) => {
    const mine = ++round;
    const { guildId } = props;
    const wish = { query: query().trim(), claimed: filter() ? filter() === "claimed" : undefined, limit: Math.min(count, 4 * PAGE), with_counts: true };
    try {
      const head = await listAuthors(guildId, wish);
      let [found, last] = [head.authors, head];
      while (last.authors.length === wish.limit && found.length < count && mine === round) {
        last = await listAuthors(guildId, { ...wish, after: found.at(-1)?.id });
        found = [...found, ...last.authors];
      }
      if (mine !== round) return;
      setError("");
      setFirst(head);
      setAuthors(reconcile(found, { key: "id" }));
      setMore(last.authors.length === wish.limit);
    } catch (failure) {
      if (mine === round) setError(reasonOf(failure));
    }
  };
  const again = () => void load(Math.max(PAGE, authors.length));
  createEffect(on([query, filter, () => props.guildId], () => void load(PAGE)));
  createEffect(on(calm(() => versionOf("imported", props.guildId), 500), again, { defer: true }));

  return (
    <div class={page.section}>
      <div>
        <h1>{text.title}</h1>
        <p class="soft">
          {text.intro} {text.how}
        </p>
      </div>
      <Show when={error()}>
        <p class="bad" role="alert">
          {error()}
        </p>
      </Show>
      <Show when={first()} fallback={error() ? <Button onClick={again}>{common.tryAgain}</Button> : <p class="soft">{common.loading}</p>}>
        {(head) => (
          <>
            <Show when={head().requests.length}>
              <section class={styles.stack}>
                <h2>{claims.requests.title}</h2>
                <For each={head().requests}>
                  {(one) => <RequestCard request={one} name={<PersonName guildId={props.guildId} id={one.user.id} />} answer={(step) => void attempt(() => steerAuthor(props.guildId, one.author.id, step, one.user.id)).then(again)} />}
                </For>
              </section>
            </Show>
            <Invitation guildId={props.guildId} service={head().service} state={head().invitation} onChange={again} />
            <section class={styles.stack}>
              <div>
                <h2>{text.list}</h2>
                <p class="soft">{text.count({ claimed: head().claimed, count: head().total })}</p>
                <p class="soft small">{text.listHint}</p>
              </div>
              <div class={styles.line}>
                <TextField label={text.search} type="search" maxLength={100} ref={(field) => typed() && queueMicrotask(() => field.focus())} value={typed()} onInput={(event) => setTyped(event.currentTarget.value)} />
                <SelectField label={text.show} value={filter()} options={[["", text.all], ["claimed", text.onlyClaimed], ["unclaimed", text.onlyUnclaimed]]} onChange={(event) => setFilter(event.currentTarget.value)} />
              </div>
              <ul class={styles.authors}>
                <For each={authors} fallback={<li class="soft">{text.none}</li>}>
                  {(one) => <AuthorRow author={one} roleName={(id) => roles[props.guildId]?.[id]?.name} steer={(step) => steerAuthor(props.guildId, one.id, step)} onChange={again} />}
                </For>
              </ul>
              <Show when={more()}>
                <Button data-more onClick={() => void load(authors.length + PAGE)}>{text.showMore}</Button>
              </Show>
            </section>
          </>
        )}
      </Show>
    </div>
  );
}
