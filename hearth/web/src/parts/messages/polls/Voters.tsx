// The people who voted in a poll, by answer, and those who haven't.
import { createEffect, createMemo, createSignal, For, type JSX, on, Show } from "solid-js";
import { listNonVoters, listVoters } from "../../../actions/messages/polls.ts";
import type { Id, Message, User } from "../../../core/api/types.ts";
import { polls as text } from "../../../i18n/polls.ts";
import { channels } from "../../../store/guilds/channels.ts";
import { nameIn } from "../../../store/guilds/guilds.ts";
import { Button } from "../../../ui/Button.tsx";
import { Dialog } from "../../../ui/Dialog.tsx";
import { SelectField } from "../../../ui/Field.tsx";
import { calm } from "../../../ui/loaded.ts";
import { say } from "../../../ui/toast.tsx";
import { Face } from "../../users/Face.tsx";
import { EmojiText } from "../markup/Markdown.tsx";
import { UserButton } from "../../users/UserButton.tsx";
import { createLoadReporter, isTransient } from "../../../ui/loading/failures.ts";
import { reasonOf } from "../../../core/api/refusal.ts";
import { answerText } from "./answerText.ts";
import styles from "../reactions/Reactors.module.css";
import { offlineNote } from "../../shell/offlineNote.ts";

/** Minimum time between two requests while votes arrive. */
const RELOAD_MS = 2000;
/** In place of an answer's ID. */
const NOT_VOTED = 0;

export function Voters(props: { message: Message; onClose: () => void }): JSX.Element {
  const answers = () => props.message.poll?.answers ?? [];
  const countOf = (id: number) => props.message.poll?.results?.answer_counts.find((one) => one.id === id)?.count ?? 0;
  const [chosen, setChosen] = createSignal(answers().reduce((best, one) => (countOf(one.answer_id) > countOf(best) ? one.answer_id : best), 1));
  const [people, setPeople] = createSignal<User[] | null>();
  const guildId = () => channels[props.message.channel_id]?.guild_id;
  const report = createLoadReporter();
  const load = async (after?: Id) => {
    try {
      const answer = chosen();
      const found = await (answer === NOT_VOTED ? listNonVoters(props.message) : listVoters(props.message, answer, after));
      if (answer === chosen()) setPeople((had) => (after && found ? [...(had ?? []), ...found] : found));
      report();
    } catch (error) {
      report(error, () => load());
      if (!isTransient(error)) say(reasonOf(error), true);
    }
  };
  const counts = createMemo(() => answers().map((one) => countOf(one.answer_id)).join());
  createEffect(on([chosen, calm(counts, RELOAD_MS)], () => void load()));
  const options = (): [string, string][] => [
    ...answers().map(({ answer_id: id, poll_media: media }): [string, string] => [
      String(id),
      `${answerText(media.text) || media.emoji?.name} · ${text.votes({ count: countOf(id) })}`,
    ]),
    [String(NOT_VOTED), text.voters.missing],
  ];
  const emptyNote = () => {
    if (people() === undefined) return offlineNote() ?? "…";
    if (people() === null) return text.voters.tooMany;
    return chosen() === NOT_VOTED ? text.voters.noneMissing : text.voters.none;
  };
  return (
    <Dialog title={text.voters.title} intro={<EmojiText text={props.message.poll?.question.text} />} onClose={props.onClose}>
      <SelectField label={text.voters.answer} options={options()} value={String(chosen())} onChange={(event) => (setPeople(), setChosen(Number(event.currentTarget.value)))} />
      <ul class={styles.people} aria-busy={people() === undefined} tabindex="0" aria-label={text.voters.title}>
        <For each={people()} fallback={<li class="soft">{emptyNote()}</li>}>
          {(user) => (
            <li>
              <UserButton id={user.id} guildId={guildId()}>
                <Face id={user.id} guildId={guildId()} size={32} />
                <bdi class="cut">{nameIn(guildId(), user.id)}</bdi>
              </UserButton>
            </li>
          )}
        </For>
        <Show when={people()?.length && (people()?.length ?? 0) < countOf(chosen())}>
          <li>
            <Button onClick={() => void load(people()?.at(-1)?.id)}>{text.voters.more}</Button>
          </li>
        </Show>
      </ul>
    </Dialog>
  );
}
