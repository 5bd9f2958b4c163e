// The dialog that marks another post as the answer. It starts with the posts that have a similar title.
import { createSignal, For, type JSX, Show } from "solid-js";
import { markAnswer } from "../../../actions/threads/answers.ts";
import type { ThreadQuery } from "../../../actions/threads/threads.ts";
import type { Channel, Id } from "../../../core/api/types.ts";
import { isForum } from "../../../core/threads/threads.ts";
import { answers } from "../../../i18n/answers.ts";
import { channelName, channelsOf, isSuggestible, may } from "../../../store/guilds/channels.ts";
import { Dialog } from "../../../ui/Dialog.tsx";
import { SelectField } from "../../../ui/Field.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import { attempt } from "../../../ui/toast.tsx";
import { FindField } from "../../threads/FindField.tsx";
import { foundThreads } from "../../threads/found.ts";
import { ListEnd } from "../../threads/ListEnd.tsx";
import styles from "./Answers.module.css";

const text = answers.choose;

export function ChooseAnswer(props: { post: Channel; onClose: () => void }): JSX.Element {
  const { post, onClose } = props;
  const [forumId, setForumId] = createSignal(post.parent_id as Id);
  const [words, setWords] = createSignal("");
  const forums = () => channelsOf(post.guild_id).filter((one) => isForum(one) && may(one, "READ_MESSAGE_HISTORY"));
  const query = (): ThreadQuery => ({
    ...(words().trim() ? { text: words().trim() } : { similar_to: post.name ?? "" }),
    sort_by: "last_message_time",
  });
  const choose = (other: Channel) =>
    void attempt(async () => {
      await markAnswer(post.id, { post_id: other.id });
      onClose();
    });
  return (
    <Dialog title={text.title} intro={text.intro({ name: channelName(post) })} onClose={onClose} keepsDraft>
      <Show when={forums().length > 1}>
        <SelectField
          label={text.forum}
          options={forums().map((one) => [one.id, channelName(one)])}
          value={forumId()}
          onChange={(event) => setForumId(event.currentTarget.value)}
        />
      </Show>
      <div class={styles.search}>
        <FindField label={text.search} value={words()} onInput={setWords} />
      </div>
      <Show when={forumId()} keyed>
        {(id) => <Candidates forumId={id} query={query()} exceptId={post.id} onChoose={choose} />}
      </Show>
    </Dialog>
  );
}

function Candidates(props: { forumId: Id; query: ThreadQuery; exceptId: Id; onChoose: (post: Channel) => void }): JSX.Element {
  const found = foundThreads(props.forumId, () => props.query);
  // A post that only points to a third one has no answer to offer.
  const isEligible = (one: Channel) => one.id !== props.exceptId && !(one.solved && !one.answer_id) && isSuggestible(one);
  const threads = () => found.threads().filter(isEligible);
  return (
    <div class={styles.posts}>
      <ul>
        <For each={threads()}>
          {(one) => (
            <li>
              <button type="button" onClick={() => props.onChoose(one)}>
                <Icon name="forum" size={18} class="soft" />
                <bdi class="cut grow">{channelName(one)}</bdi>
                <Show when={one.solved}>
                  <small>{text.solved}</small>
                </Show>
              </button>
            </li>
          )}
        </For>
      </ul>
      <ListEnd found={{ ...found, threads }} icon="search" nothing={text.nothing} />
    </div>
  );
}
