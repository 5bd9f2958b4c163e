// The people who reacted to a message, by emoji.
import { createEffect, createSignal, For, type JSX, on, Show } from "solid-js";
import { listReactors, removeReaction } from "../../../actions/messages/lists.ts";
import type { Emoji, Message, User } from "../../../core/api/types.ts";
import { messages as menu } from "../../../i18n/messages.ts";
import { reactions as words } from "../../../i18n/reactions.ts";
import { channels } from "../../../store/guilds/channels.ts";
import { nameIn } from "../../../store/guilds/guilds.ts";
import { messages } from "../../../store/messages/messages.ts";
import { userName } from "../../../store/users/users.ts";
import { Button, IconButton } from "../../../ui/Button.tsx";
import { Dialog } from "../../../ui/Dialog.tsx";
import { keepFocus } from "../../../ui/focus.ts";
import { attempt, say } from "../../../ui/toast.tsx";
import { Face } from "../../users/Face.tsx";
import { UserButton } from "../../users/UserButton.tsx";
import message from "../Message.module.css";
import { actionsOf } from "../messageMenu.ts";
import { emojiName } from "./questions.ts";
import { EmojiImage } from "./Reactions.tsx";
import { createLoadReporter, isTransient } from "../../../ui/loading/failures.ts";
import { reasonOf } from "../../../core/api/refusal.ts";
import styles from "./Reactors.module.css";
import { offlineNote } from "../../shell/offlineNote.ts";

const PAGE = 100;
const keyOf = (emoji: Emoji) => emoji.id ?? emoji.name;

export function Reactors(props: { message: Message; emoji?: Emoji; onClose: () => void }): JSX.Element {
  const all = () => (messages[props.message.id] ?? props.message).reactions ?? [];
  const [chosen, setChosen] = createSignal(keyOf(props.emoji ?? (all()[0]?.emoji as Emoji)));
  const [people, setPeople] = createSignal<User[]>([]);
  const [loaded, setLoaded] = createSignal(false);
  const reaction = () => all().find((one) => keyOf(one.emoji) === chosen());
  const guildId = () => channels[props.message.channel_id]?.guild_id;
  const report = createLoadReporter();
  const load = async (after?: string) => {
    const [emoji, key] = [reaction()?.emoji, chosen()];
    if (!emoji) return void (setPeople([]), setLoaded(true));
    try {
      const found = await listReactors(props.message, emoji, { limit: PAGE, ...(after ? { after } : {}) });
      if (key === chosen()) setPeople((had) => (after ? [...had, ...found] : found));
      setLoaded(true);
      report();
    } catch (error) {
      report(error, () => load());
      if (!isTransient(error)) say(reasonOf(error), true);
    }
  };
  createEffect(on([chosen, () => reaction()?.count], () => void load()));
  const nameOf = (user: User) => (guildId() ? nameIn(guildId(), user.id) : userName(user));
  const clear = () => {
    const channel = channels[props.message.channel_id];
    return channel && actionsOf(messages[props.message.id] ?? props.message, channel).clearReactions;
  };
  const remove = (user: User) => {
    const emoji = reaction()?.emoji;
    if (emoji) void attempt(() => removeReaction(props.message, emoji, user.id));
  };
  // The previous emoji's users must not stand beside buttons that remove the new one.
  createEffect(on(chosen, () => (setPeople([]), setLoaded(false)), { defer: true }));
  createEffect(() => {
    const [first] = all();
    if (!first) props.onClose();
    else if (!reaction()) setChosen(keyOf(first.emoji));
  });
  return (
    <Dialog title={words.title} onClose={props.onClose}>
      <div class={styles.emoji}>
        <For each={all()}>
          {(one) => (
            <button
              type="button"
              class={message.reaction}
              aria-pressed={keyOf(one.emoji) === chosen()}
              aria-label={words.with({ emoji: one.emoji.name ?? "", count: one.count })}
              onClick={() => setChosen(keyOf(one.emoji))}
            >
              <EmojiImage emoji={one.emoji} />
              <span>{one.count}</span>
            </button>
          )}
        </For>
      </div>
      <ul ref={keepFocus} class={styles.people} aria-busy={!loaded()} tabindex="0" aria-label={words.title}>
        <For each={people()} fallback={<li class="soft">{loaded() ? words.none : (offlineNote() ?? words.loading)}</li>}>
          {(user) => (
            <li>
              <UserButton id={user.id} guildId={guildId()}>
                <Face id={user.id} guildId={guildId()} size={32} />
                <bdi class="cut">{nameOf(user)}</bdi>
                <Show when={nameOf(user) !== user.username}>
                  <span class="soft small cut">{user.username}</span>
                </Show>
              </UserButton>
              <Show when={clear()}>
                <IconButton icon="close" size={18} class={styles.remove} label={words.remove.user({ name: nameOf(user) })} onClick={() => remove(user)} />
              </Show>
            </li>
          )}
        </For>
        <Show when={people().length && people().length < (reaction()?.count ?? 0)}>
          <li>
            <Button onClick={() => void load(people().at(-1)?.id)}>{words.more}</Button>
          </li>
        </Show>
      </ul>
      <Show when={clear() && reaction()?.emoji}>
        {(emoji) => (
          <div class={styles.actions}>
            <Button onClick={() => clear()?.({ ...emoji() })}>{words.remove.emoji({ emoji: emojiName(emoji()) })}</Button>
            <Show when={all().length > 1}>
              <Button onClick={() => clear()?.()}>{menu.clearReactions}</Button>
            </Show>
          </div>
        )}
      </Show>
    </Dialog>
  );
}
