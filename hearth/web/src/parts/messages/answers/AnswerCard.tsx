// The answer under a solved post's question: the start of a reply, or a link to another post.
import { createEffect, createMemo, createSignal, type JSX, Match, on, Show, Switch } from "solid-js";
import { loadAnswer, type PostAnswer } from "../../../actions/threads/answers.ts";
import type { Channel, Message } from "../../../core/api/types.ts";
import { answers as text } from "../../../i18n/answers.ts";
import { common } from "../../../i18n/common.ts";
import { messages as words } from "../../../i18n/messages.ts";
import { channelName, channels } from "../../../store/guilds/channels.ts";
import { messages } from "../../../store/messages/messages.ts";
import { isBlocked } from "../../../store/users/relationships.ts";
import { isCopy } from "../../../store/moderation/ageGate.ts";
import { Icon } from "../../../ui/Icon.tsx";
import { followThread } from "../../threads/navigation.ts";
import { pathOf } from "../../threads/rights.ts";
import { AppMark, AuthorFace } from "../../users/Face.tsx";
import { keepFresh } from "../keepFresh.ts";
import { Markdown } from "../markup/Markdown.tsx";
import { previewSource } from "../markup/plainText.ts";
import styles from "./Answers.module.css";
import { speakerName } from "../../../store/messages/speakers.ts";

type Props = {
  post: Channel;
  onJump: (messageId: string) => void;
};

export default function AnswerCard(props: Props): JSX.Element {
  const [answer, setAnswer] = createSignal<PostAnswer | "failed">();
  let run = 0;
  const load = async () => {
    const mine = ++run;
    const loaded = await loadAnswer(props.post.id).catch(() => answer() ?? ("failed" as const));
    if (mine === run) setAnswer(loaded);
  };
  const replyId = createMemo(() => props.post.answer_id);
  createEffect(
    on(replyId, () => {
      setAnswer();
      void load();
    }),
  );
  keepFresh(() => (replyId() ? [{ id: replyId() as string }] : []), load);

  const loaded = () => (answer() === "failed" ? undefined : (answer() as PostAnswer | undefined));
  // The timeline's copy is there before the response, and follows edits at once.
  const reply = () => messages[replyId() ?? ""] ?? loaded()?.message;
  const other = () => channels[loaded()?.post?.id ?? ""];
  const heading = () => (replyId() ? text.answer : loaded() && !loaded()?.post ? text.hidden : text.inPost);
  return (
    <section class={styles.card} aria-label={text.answer}>
      <header>
        <Icon name="solved" size={18} />
        <b class="grow">{heading()}</b>
        <Show when={replyId()}>
          {(id) => (
            <button type="button" onClick={() => props.onJump(id())}>
              {text.jump}
              <Icon name="down" size={16} />
            </button>
          )}
        </Show>
      </header>
      <Switch>
        <Match when={reply()}>{(message) => <Excerpt message={message()} guildId={props.post.guild_id} />}</Match>
        <Match when={other()}>
          {(post) => (
            <a class={styles.other} dir="auto" href={pathOf(post())} onClick={(event) => followThread(event, post())}>
              {channelName(post())}
            </a>
          )}
        </Match>
        <Match when={answer() === "failed"}>
          <p class="soft small">
            {text.failed}{" "}
            <button type="button" class={styles.retry} onClick={() => void load()}>
              {common.tryAgain}
            </button>
          </p>
        </Match>
      </Switch>
    </section>
  );
}

function Excerpt(props: { message: Message; guildId?: string }): JSX.Element {
  return (
    <Show when={!isBlocked(props.message.author.id)} fallback={<p class="soft small">{words.blocked}</p>}>
      <p class={styles.by}>
        <AuthorFace message={props.message} guildId={props.guildId} size={20} />
        <bdi class="cut">{speakerName(props.guildId, props.message)}</bdi>
        <AppMark message={props.message} />
      </p>
      <div class={styles.excerpt}>
        <Markdown text={previewSource(props.message)} guildId={props.guildId} linksIssues={!isCopy(props.message)} />
      </div>
    </Show>
  );
}
