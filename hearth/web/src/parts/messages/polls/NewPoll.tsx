// The form of a new poll.
import { createEffect, For, type JSX, Show, Suspense } from "solid-js";
import { createStore } from "solid-js/store";
import { createPoll, type PollForm } from "../../../actions/messages/polls.ts";
import type { Id } from "../../../core/api/types.ts";
import { defaultHours, WEEK_HOURS } from "../../../core/messages/pollTimes.ts";
import { fieldTime } from "../../../core/time/fields.ts";
import { nextDay } from "../../../core/time/presets.ts";
import { serverNow } from "../../../core/time/serverClock.ts";
import { polls } from "../../../i18n/polls.ts";
import { channels } from "../../../store/guilds/channels.ts";
import { keep, read } from "../../../store/shell/kept.ts";
import { myId } from "../../../store/users/session.ts";
import { Button, IconButton } from "../../../ui/Button.tsx";
import { Dialog } from "../../../ui/Dialog.tsx";
import { Choice, Switch, TextField } from "../../../ui/Field.tsx";
import { sending } from "../../../ui/sending.ts";
import { span } from "../../shell/durations.ts";
import { EmojiButton } from "./EmojiButton.tsx";
import { TimeAnswers } from "./TimeAnswers.tsx";
import styles from "./polls.module.css";
import { watchNotice } from "../../../store/community/notice.ts";
import { type Preset, Presets } from "../../../ui/fields/Presets.tsx";
import { speechIn } from "../../../store/messages/characters.ts";
import { SpeakerLine } from "../characters/lazySpeaker.ts";

const text = polls.form;

const MOST_ANSWERS = 10;
const HOURS = [1, 4, 8, 24, 72, WEEK_HOURS, 336];

/** `hours` is missing while the form has its default duration, which follows the dates. */
type Draft = Omit<PollForm, "hours"> & { hours?: number };

export function NewPoll(props: { channelId: Id; onClose: () => void }): JSX.Element {
  const blank = () => ({ text: "", emoji: null });
  // The form is stored while it's open, so that it comes back after a reload.
  const storageKey = `poll.${myId()}.${props.channelId}`;
  const stored = read<{ form: Draft; consent: boolean } | null>(storageKey, null);
  const [form, setForm] = createStore<Draft>(stored?.form ?? { question: "", answers: [blank(), blank()], multiple: false });
  const given = () => form.answers.filter((one) => one.text.trim() || one.emoji);
  const ready = () => form.question.trim() !== "" && (form.times ?? given()).length > 0;
  const usualHours = () => (form.times ? defaultHours(form.times.map(Date.parse), serverNow()) : 24);
  const hours = () => form.hours ?? usualHours();
  const endsAtFirstTime = () => Boolean(form.times) && usualHours() < WEEK_HOURS;
  const durations = (): Preset[] => {
    const fixed = HOURS.map((one): Preset => [String(one), span(one * 3600)]);
    return endsAtFirstTime() ? [["", text.untilFirst], ...fixed] : fixed;
  };
  const duration = () => (!form.hours && endsAtFirstTime() ? "" : String(hours()));
  const sawNotice = watchNotice(props.channelId);
  const consent = () => sawNotice() && (stored?.consent ?? true);
  createEffect(() => keep(storageKey, form.question.trim() || given().length ? { form, consent: consent() } : null));
  const { onClose } = props;
  const close = () => {
    keep(storageKey, null);
    onClose();
  };
  const post = sending(() => createPoll(props.channelId, { ...form, answers: given(), hours: hours() }, consent()).then(close));
  // People are usually free on several dates.
  const chooseKind = (kind: "text" | "times") =>
    setForm(
      kind === "times"
        ? { times: [nextDay(fieldTime(new Date(serverNow()).setHours(19, 0)))], multiple: true }
        : { times: undefined, multiple: false },
    );
  let list!: HTMLDivElement;
  const focus = (index: number) => [...list.querySelectorAll<HTMLElement>("input[maxlength]")].at(index)?.focus();
  const add = () => {
    setForm("answers", form.answers.length, blank());
    focus(-1);
  };
  const remove = (index: number) => {
    setForm("answers", (all) => all.filter((_, at) => at !== index));
    focus(Math.max(0, index - 1));
  };
  // A poll cannot be edited, so Enter in a field must not post it too early.
  const next = (event: KeyboardEvent, index: number) => {
    if (event.key !== "Enter" || event.ctrlKey || event.metaKey) return;
    event.preventDefault();
    if (form.times) return;
    if (index + 1 < form.answers.length) focus(index + 1);
    else if (form.answers[index]?.text && form.answers.length < MOST_ANSWERS) add();
  };
  return (
    <Dialog
      page
      title={text.title}
      intro={text.intro}
      cancel
      onClose={close}
      onSubmit={() => ready() && void post.send()}
      actions={
        <Button type="submit" kind="primary" busy={post.busy()} disabled={!ready()}>
          {text.post}
        </Button>
      }
    >
      <TextField label={text.question} maxlength="300" dir="auto" autocomplete="off" value={form.question} onInput={(event) => setForm("question", event.currentTarget.value)} onKeyDown={(event) => next(event, -1)} />
      <Choice
        label={text.kind}
        value={form.times ? "times" : "text"}
        options={[
          ["text", text.kinds.text],
          ["times", text.kinds.times],
        ]}
        onChange={chooseKind}
      />
      <Show when={form.times}>
        {(times) => <TimeAnswers times={times()} limit={MOST_ANSWERS} onChange={(next) => setForm({ times: next })} />}
      </Show>
      <div ref={list} class={styles.answers} hidden={!!form.times} data-restored={stored ? "" : undefined}>
        <For each={form.answers}>
          {(answer, index) => (
            <div class={styles.line}>
              <TextField
                label={text.answer({ number: index() + 1 })}
                maxlength="55"
                dir="auto"
                autocomplete="off"
                value={answer.text}
                onInput={(event) => setForm("answers", index(), "text", event.currentTarget.value)}
                onKeyDown={(event) => next(event, index())}
              />
              <EmojiButton name={text.answer({ number: index() + 1 })} guildId={channels[props.channelId]?.guild_id} emoji={answer.emoji} onChange={(emoji) => setForm("answers", index(), { emoji })} />
              <Show when={form.answers.length > 2}>
                <IconButton icon="close" label={text.remove({ number: index() + 1 })} onClick={() => remove(index())} />
              </Show>
            </div>
          )}
        </For>
        <Show when={form.answers.length < MOST_ANSWERS}>
          <div>
            <Button icon="plus" onClick={add}>
              {text.add}
            </Button>
          </div>
        </Show>
      </div>
      <Presets label={text.duration} options={durations()} value={duration()} onChange={(value) => setForm("hours", Number(value) || undefined)} />
      <Switch label={text.multiple} checked={form.multiple} onChange={(on) => setForm("multiple", on)} />
      <Suspense>
        <SpeakerLine channelId={props.channelId} speech={speechIn(props.channelId)} />
      </Suspense>
      <Show when={post.error()}>
        <p class="bad" role="alert">
          {post.error()}
        </p>
      </Show>
    </Dialog>
  );
}
