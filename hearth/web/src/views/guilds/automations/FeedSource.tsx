// The part of a feed's dialog that finds the feed at an address, and asks whether that address is secret.
import { createEffect, createSignal, type JSX, onCleanup, onMount, Show } from "solid-js";
import { previewFeed } from "../../../actions/webhooks/feeds.ts";
import type { FeedPreviewObject } from "../../../core/api/schema.ts";
import type { Id } from "../../../core/api/types.ts";
import { serverNow } from "../../../core/time/serverClock.ts";
import { stamp, stampWithin } from "../../../core/time/time.ts";
import { feeds as text } from "../../../i18n/feeds.ts";
import { today } from "../../../store/time/clock.ts";
import { Button } from "../../../ui/Button.tsx";
import { Choice, TextField } from "../../../ui/Field.tsx";
import { attempt } from "../../../ui/toast.tsx";
import { describeProblem } from "./feedProblems.ts";
import styles from "./Feeds.module.css";

export type Answer = "" | "public" | "secret";

export interface Source {
  url: () => string;
  preview: () => FeedPreviewObject | undefined;
  answer: () => Answer;
  /** The answer as the API takes it. */
  isPublic: () => boolean | null;
  type: (url: string) => void;
  find: () => Promise<void>;
  choose: (answer: Answer) => Promise<void>;
}

/** Return the state of an address that is being entered. */
export function createSource(channelId: () => Id, initialUrl: string): Source {
  const [url, setUrl] = createSignal(initialUrl);
  const [preview, setPreview] = createSignal<FeedPreviewObject>();
  const [answer, setAnswer] = createSignal<Answer>("");
  const isPublic = () => (answer() ? answer() === "public" : null);
  const find = async () => {
    const body = { url: url(), is_public: isPublic() };
    const result = await previewFeed(channelId(), body);
    if (body.url === url() && body.is_public === isPublic()) setPreview(result);
  };
  const type = (typed: string) => {
    setUrl(typed);
    setPreview();
    setAnswer("");
  };
  const choose = (chosen: Answer) => {
    setAnswer(chosen);
    return find();
  };
  return { url, preview, answer, isPublic, type, find, choose };
}

/** `onFind` submits the form, which shows that it is busy, and any error. */
export function FeedSource(props: { source: Source; onFind: () => void }): JSX.Element {
  const { source, onFind } = props;
  const words = text.form;
  const waitMs = () => 1000 * (source.preview()?.retry_after ?? 0);
  createEffect(() => {
    if (!waitMs()) return;
    const timer = setTimeout(onFind, waitMs());
    onCleanup(() => clearTimeout(timer));
  });
  // The buttons that lead here disappear, and would take the focus with them.
  let field: HTMLInputElement | undefined;
  onMount(() => field?.focus());
  const follow = (url: string) => {
    field?.focus();
    source.type(url);
    onFind();
  };
  return (
    <>
      <TextField
        ref={(element) => (field = element)}
        label={words.address}
        hint={source.preview() ? undefined : words.addressHint}
        inputmode="url"
        maxlength="2048"
        autocomplete="off"
        autocapitalize="off"
        spellcheck={false}
        value={source.url()}
        onInput={(event) => source.type(event.currentTarget.value)}
      />
      <Show when={source.preview()?.may_be_secret}>
        <SecretQuestion answer={source.answer()} onChange={(answer) => void attempt(() => source.choose(answer))} />
      </Show>
      <div role="status" class={styles.result}>
        <Show when={source.preview()?.name}>
          <Preview entry={source.preview()?.entry} showsLink={Boolean(source.answer()) || !source.preview()?.may_be_secret} />
          <Show when={source.preview()?.is_site_feed}>
            <p class="small">{words.siteFeed}</p>
          </Show>
          <p class="soft small">{words.onlyNew}</p>
        </Show>
        <Show when={waitMs()}>
          <p>{words.retrying({ time: stampWithin(serverNow() + waitMs(), today()) })}</p>
        </Show>
      </div>
      <Show when={!waitMs() && source.preview()?.problem}>
        {(problem) => (
          <p class="bad" role="alert">
            {describeProblem(problem())}
          </p>
        )}
      </Show>
      <Show when={source.preview()?.suggested_url}>
        {(url) => <Button onClick={() => follow(url())}>{words.followChannel}</Button>}
      </Show>
    </>
  );
}

export function SecretQuestion(props: { answer: Answer; onChange: (answer: Answer) => void }): JSX.Element {
  const words = text.form;
  const options: [Answer, string][] = [
    ["public", words.isPublic],
    ["secret", words.isSecret],
  ];
  return (
    <div class={styles.result}>
      <Choice tall label={words.question} value={props.answer} options={options} onChange={(answer) => props.onChange(answer)} />
      <Show when={props.answer === "secret"}>
        <p class="soft small">{words.secretHint}</p>
      </Show>
    </div>
  );
}

function Preview(props: { entry?: FeedPreviewObject["entry"]; showsLink: boolean }): JSX.Element {
  const words = text.form;
  const describeLink = (url?: string | null) => (url ? words.linksTo({ url }) : words.noLink);
  return (
    <div class={styles.preview}>
      <Show when={props.entry} fallback={words.empty}>
        {(entry) => (
          <>
            <span class="soft small">
              {words.newest}
              <Show when={entry().published_at}>{(time) => ` · ${stamp(Date.parse(time()), today())}`}</Show>
            </span>
            <b dir="auto">{entry().title}</b>
            <span class={`small ${styles.excerpt}`} dir="auto">
              {entry().summary}
            </span>
            <Show when={props.showsLink}>
              <span class={`soft small ${styles.excerpt}`}>{describeLink(entry().url)}</span>
            </Show>
          </>
        )}
      </Show>
    </div>
  );
}
