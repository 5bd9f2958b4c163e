// The imported authors of a community and the requests for them, in the console.
import { createEffect, createSignal, For, type JSX, Show } from "solid-js";
import { createStore, reconcile } from "solid-js/store";
import type { Author, AuthorPage, AuthorStep, AuthorStepped, ClaimRequest } from "../../../actions/imports/claims.ts";
import { consoleCall } from "../../../actions/console/console.ts";
import { Refusal } from "../../../core/api/refusal.ts";
import { addFieldWords } from "../../../core/api/refusals.ts";
import type { Role } from "../../../core/api/types.ts";
import { claims } from "../../../i18n/claims.ts";
import { consoleCommunities } from "../../../i18n/consoleCommunities.ts";
import styles from "../../../parts/imports/claims.module.css";
import { userName } from "../../../store/users/users.ts";
import { SelectField } from "../../../ui/Field.tsx";
import { attempt, say } from "../../../ui/toast.tsx";
import { AuthorRow, RequestCard } from "../../imports/AuthorRow.tsx";
import { ask, createCall, createList, Filters, FormDialog, Loaded, More, Part, Search, steadily } from "../pieces.tsx";
import { type CommunityDetails, Name, PersonField } from "../shared.tsx";

addFieldWords(claims.refusals);

const text = claims.authors;
const words = consoleCommunities.authors;
const UNKNOWN_MEMBER = 10007;

export function Authors(props: { of: CommunityDetails }): JSX.Element {
  const guild = props.of.id;
  const [query, setQuery] = createSignal("");
  const [filter, setFilter] = createSignal("");
  const [assigned, setAssigned] = createSignal<Author>();
  const [member, setMember] = createSignal("");
  const head = createCall<AuthorPage>("list_authors_as_operator", () => ({ guild, limit: 1 }));
  const list = createList<Author>("list_authors_as_operator", "authors", () => ({ guild, query: query(), claimed: filter() ? filter() === "claimed" : null, with_counts: true }), (last) => ({ after: last.id }));
  const roles = createCall<{ roles: Role[] }>("list_roles_as_operator", () => ({ guild }));
  const requests = steadily(() => head.value()?.requests ?? []);
  // A changed author keeps their row, so that its button keeps the focus.
  const [authors, setAuthors] = createStore<Author[]>([]);
  createEffect(() => setAuthors(reconcile(structuredClone(list.value() ?? []), { key: "id" })));

  const again = () => void Promise.all([head.reload(), list.reload()]);
  const steer = (author: Author, step: AuthorStep, user?: string) => consoleCall<AuthorStepped>("steer_author_as_operator", { guild, author: author.id, step, user });
  const assign = async (author: Author, user: string) => {
    await steer(author, "assign", user).catch((failure) => {
      throw failure instanceof Refusal && failure.code === UNKNOWN_MEMBER ? new Error(words.noMember) : failure;
    });
    say(words.assigned({ name: userName(author.user) }));
  };
  const answer = ({ author, user }: ClaimRequest, step: "assign" | "decline") => {
    const run = () => (step === "assign" ? assign(author, user.id) : steer(author, step, user.id)).finally(again);
    if (step === "decline") void attempt(run);
    else ask({ title: words.approveTitle({ name: userName(author.user), member: user.username }), text: words.assignText, action: claims.requests.approve, harmless: true, run });
  };
  return (
    <>
      <Show when={requests().length}>
        <Part title={claims.requests.title}>
          <div class={`${styles.stack} ${styles.framed}`}>
            <For each={requests()}>{(one) => <RequestCard request={one} name={<Name of={{ id: one.user.id, username: userName(one.user) }} />} answer={(step) => answer(one, step)} />}</For>
          </div>
        </Part>
      </Show>
      <Part title={text.list} intro={`${text.intro} ${text.how}`}>
        <Filters>
          <Search label={text.search} onSearch={setQuery} />
          <SelectField label={text.show} value={filter()} options={[["", text.all], ["claimed", text.onlyClaimed], ["unclaimed", text.onlyUnclaimed]]} onChange={(event) => setFilter(event.currentTarget.value)} />
        </Filters>
        <Loaded call={head}>{(got) => <p class="soft small">{text.count({ claimed: got().claimed, count: got().total })}. {text.listHint}</p>}</Loaded>
        <Loaded call={list}>
          {() => (
            <>
              <ul class={styles.authors}>
                <For each={authors} fallback={<li class="soft">{text.none}</li>}>
                  {(one) => (
                    <AuthorRow
                      author={one}
                      roleName={(id) => roles.value()?.roles.find((role) => role.id === id)?.name}
                      steer={(step) => steer(one, step)}
                      onChange={again}
                      assign={{ text: words.assign, icon: "userCheck", run: () => (setMember(""), setAssigned(one)) }}
                      askToRestore={(by, run) => ask({ title: words.restoreTitle({ name: userName(one.user), member: by.username }), text: words.restoreText, action: text.restore, harmless: true, run })}
                    />
                  )}
                </For>
              </ul>
              <More list={list} />
            </>
          )}
        </Loaded>
      </Part>
      <Show when={assigned()} keyed>
        {(author) => (
          <FormDialog title={words.assignTitle({ name: userName(author.user) })} intro={words.assignText} action={words.assignAction} waiting={!member()} run={() => assign(author, member()).then(again)} onClose={() => setAssigned()}>
            <PersonField label={words.member} value={member()} onInput={setMember} />
          </FormDialog>
        )}
      </Show>
    </>
  );
}
