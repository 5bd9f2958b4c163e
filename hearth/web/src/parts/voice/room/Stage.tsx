// A stage: its topic, its audience, requests to speak, and the person's controls.
import { createMemo, type JSX, Match, Show, Switch } from "solid-js";
import { answerInvitation, askToSpeak, closeStage, letSpeak, setOnStage } from "../../../actions/voice/stage.ts";
import type { Channel, VoiceState } from "../../../core/api/types.ts";
import { dialogs } from "../../../i18n/dialogs.ts";
import { room } from "../../../i18n/room.ts";
import { voice } from "../../../i18n/voice.ts";
import { voiceCard } from "../../../i18n/voiceCard.ts";
import { may } from "../../../store/guilds/channels.ts";
import { nameIn } from "../../../store/guilds/guilds.ts";
import { myId } from "../../../store/users/session.ts";
import { audienceOf, hasAsked, isInvited, isSpeaker, moderatesStage, stages, voiceOf, voicesIn } from "../../../store/voice/voice.ts";
import { Button, IconButton } from "../../../ui/Button.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import { attempt } from "../../../ui/toast.tsx";
import { GradualFor } from "../../../ui/Gradual.tsx";
import { confirm, openDialog } from "../../shell/dialogs.ts";
import { Face } from "../../users/Face.tsx";
import { showProfile } from "../../users/profile.ts";
import styles from "./Stage.module.css";

const text = room.stage;

/** End a stage, after a question if that affects anybody else. */
function endStage(channel: Channel): void {
  const stage = stages[channel.id];
  if (!stage) return;
  // Another moderator may end it while the question is open, or even start the next one.
  const { id, topic } = stage;
  const run = async () => (stages[channel.id]?.id === id ? closeStage(channel.id) : undefined);
  if (voicesIn(channel).every((voice) => voice.user_id === myId())) void attempt(run);
  else confirm({ title: text.endTitle({ topic }), text: text.endText, action: text.end, run });
}

/** The topic, with buttons for moderators to open, change and end the stage. */
export function StageHead(props: { channel: Channel }): JSX.Element {
  const stage = () => stages[props.channel.id];
  const manage = () => moderatesStage(props.channel);
  const edit = () => openDialog({ kind: "stage", channelId: props.channel.id });
  return (
    <Show when={stage() || manage()}>
      <header class={styles.head}>
        <Show when={stage()} fallback={<p class="grow soft">{text.closed}</p>}>
          {(live) => (
            <>
              <span class={styles.live}>{voice.people.live}</span>
              <h2>{live().topic}</h2>
            </>
          )}
        </Show>
        <Show when={manage()}>
          <Show when={stage()} fallback={<Button kind="primary" icon="stage" onClick={edit}>{dialogs.stage.open}</Button>}>
            <IconButton icon="pencil" label={dialogs.stage.change} tip="above" onClick={edit} />
            <Button onClick={() => endStage(props.channel)}>{text.end}</Button>
          </Show>
        </Show>
      </header>
    </Show>
  );
}

/** The audience. Requests to speak come first, the oldest at the top. */
export function Audience(props: { channel: Channel }): JSX.Element {
  const list = createMemo(() => audienceOf(props.channel));
  const ids = createMemo(() => list().map((one) => one.user_id), undefined, { equals: (a, b) => a.join() === b.join() });
  const asked = () => list().filter(hasAsked).length;
  return (
    <Show when={ids().length}>
      <section class={styles.audience} aria-label={text.audience}>
        <h3>
          {voice.people.listeners({ count: ids().length })}
          <Show when={asked()}>{(count) => <span class={styles.asking}>{text.asking({ count: count() })}</span>}</Show>
        </h3>
        <ul>
          <GradualFor each={ids()}>
            {(id) => <Show when={list().find((one) => one.user_id === id)}>{(state) => <Listener channel={props.channel} state={state()} />}</Show>}
          </GradualFor>
        </ul>
      </section>
    </Show>
  );
}

function Listener(props: { channel: Channel; state: VoiceState }): JSX.Element {
  const id = () => props.state.user_id;
  const name = () => nameIn(props.channel.guild_id, id());
  const word = () => (hasAsked(props.state) ? text.asks : isInvited(props.state) ? text.invited : "");
  const canDecide = () => id() !== myId() && may(props.channel, "MUTE_MEMBERS");
  const setSpeaking = (on: boolean) => void attempt(() => letSpeak(props.channel, id(), on));
  return (
    <li class={styles.listener} data-asks={hasAsked(props.state) || undefined}>
      <button type="button" class={styles.who} data-user={id()} onClick={(event) => showProfile(id(), props.channel.guild_id, event.currentTarget)}>
        <Face id={id()} guildId={props.channel.guild_id} size={32} />
        <span class={styles.name}>
          <span class="cut">{id() === myId() ? room.tile.you({ name: name() }) : name()}</span>
          <Show when={word()}>
            <span class={`cut ${styles.word}`}>
              <span class="unseen">, </span>
              {word()}
            </span>
          </Show>
        </span>
        <Show when={hasAsked(props.state)}>
          <Icon name="hand" size={18} class={styles.hand} />
        </Show>
      </button>
      <Show when={canDecide() && hasAsked(props.state)}>
        <Button class={styles.allow} aria-label={text.letNameSpeak({ name: name() })} onClick={() => setSpeaking(true)}>
          {text.letSpeak}
        </Button>
      </Show>
      <Show when={canDecide() && word()}>
        <IconButton icon="close" label={(hasAsked(props.state) ? text.declineName : text.withdrawName)({ name: name() })} tip="above" onClick={() => setSpeaking(false)} />
      </Show>
    </li>
  );
}

/** The person's controls. `speaks` are the controls of a speaker. */
export function StageControls(props: { channel: Channel; speaks: JSX.Element }): JSX.Element {
  const state = () => voiceOf(props.channel.guild_id, myId());
  const asks = () => state() !== undefined && hasAsked(state() as VoiceState);
  return (
    <Switch>
      <Match when={state() && isSpeaker(state() as VoiceState)}>
        {props.speaks}
        <IconButton icon="down" label={voiceCard.toAudience} tip="above" class={styles.control} onClick={() => void attempt(() => setOnStage(props.channel, false))} />
      </Match>
      <Match when={state() && isInvited(state() as VoiceState)}>
        <p class={styles.invited} role="status">
          {text.invitation}
        </p>
        <Button kind="primary" icon="mic" onClick={() => void attempt(() => answerInvitation(props.channel, true))}>
          {text.speak}
        </Button>
        <Button onClick={() => void attempt(() => answerInvitation(props.channel, false))}>{room.notNow}</Button>
      </Match>
      <Match when={may(props.channel, "MUTE_MEMBERS")}>
        <Button kind={stages[props.channel.id] ? "primary" : "plain"} icon="mic" onClick={() => void attempt(() => setOnStage(props.channel, true))}>
          {text.join}
        </Button>
      </Match>
      <Match when={may(props.channel, "REQUEST_TO_SPEAK")}>
        <Button icon="hand" kind={asks() ? "plain" : "primary"} onClick={() => void attempt(() => askToSpeak(props.channel, !asks()))}>
          {asks() ? text.lower : text.raise}
        </Button>
      </Match>
    </Switch>
  );
}
