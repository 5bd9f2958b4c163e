// Where a visitor gives their name, checks their microphone, knocks and waits.
import { createSignal, type JSX, onMount, Show } from "solid-js";
import { lookUpInvite } from "../../../actions/guilds/guilds.ts";
import { registration } from "../../../actions/users/session.ts";
import { tryMicrophone } from "../../../actions/voice/devices.ts";
import { hasHost, knock, knockError, leaveVisit, setOutcome, visit } from "../../../actions/voice/guests/visit.ts";
import { reasonOf, Refusal } from "../../../core/api/refusal.ts";
import { isGuestLink } from "../../../core/api/types.ts";
import { common } from "../../../i18n/common.ts";
import { guests as text } from "../../../i18n/guests.ts";
import { createDeviceTest } from "../../../parts/voice/deviceTest.ts";
import { LOWEST_DB } from "../../../store/voice/voiceDevice.ts";
import { Button } from "../../../ui/Button.tsx";
import { TextField } from "../../../ui/Field.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import { createResource } from "../../../ui/loading/resource.ts";
import { Card } from "../../users/auth/Card.tsx";
import { LevelMeter } from "../LevelMeter.tsx";
import styles from "./Guest.module.css";

/** Kept in memory, so that it is still there for another knock after the visit's storage is cleared. */
const [name, setName] = createSignal(visit()?.name ?? "");

async function loadLink(code: string) {
  try {
    const [invite, server] = await Promise.all([lookUpInvite(code), registration()]);
    const canRegister = server.mode !== "closed" && !server.sso_only;
    if (isGuestLink(invite) && invite.channel) return { guild: invite.guild, channel: invite.channel, canRegister };
    location.replace(`/invite/${code}`);
  } catch (error) {
    if (!(error instanceof Refusal && error.status === 404)) throw error;
    // A visitor who was let in during a reload may have taken the link's last use.
    if (!visit()) setOutcome("expired");
  }
  return undefined;
}

export function Lobby(props: { code: string }): JSX.Element {
  const [link] = createResource(() => props.code, loadLink);
  const [isNameMissing, setNameMissing] = createSignal(false);
  const microphone = createMicrophoneCheck();
  const isWaiting = () => visit()?.stage === "waiting";
  onMount(() => visit() && void microphone.start());
  return (
    <Show when={link()} keyed>
      {({ guild, channel, canRegister }) => {
        const names = { channel: channel.name, community: guild.name };
        const heading = () => {
          if (!isWaiting()) return { title: text.lobby.title(names), intro: text.lobby.intro(names) };
          if (hasHost()) return { title: text.waiting.title, intro: text.waiting.intro(names) };
          return { title: text.waiting.emptyTitle, intro: text.waiting.emptyIntro(names) };
        };
        const submit = () => {
          if (visit() || setNameMissing(!name().trim())) return;
          // The browser asks for the microphone during the wait, so that the call needs no further step.
          void microphone.start();
          knock({ code: props.code, name: name().trim(), guildId: guild.id, channelId: channel.id, canRegister });
        };
        return (
          <Card title={heading().title} intro={heading().intro} onSubmit={submit}>
            <p class="unseen" role="status">
              {isWaiting() && heading().title}
            </p>
            <Show when={!isWaiting()}>
              <TextField
                label={text.lobby.name}
                hint={text.lobby.nameHint}
                autocomplete="nickname"
                maxlength="32"
                value={name()}
                error={isNameMissing() ? text.lobby.nameMissing : knockError()}
                onInput={(event) => setName(event.currentTarget.value)}
              />
            </Show>
            <microphone.View />
            <Show
              when={isWaiting()}
              fallback={
                <Button type="submit" kind="primary" wide busy={visit() !== null}>
                  {text.lobby.knock}
                </Button>
              }
            >
              <Button wide onClick={() => leaveVisit()}>
                {common.cancel}
              </Button>
            </Show>
          </Card>
        );
      }}
    </Show>
  );
}

function createMicrophoneCheck(): { start: () => Promise<void>; View: () => JSX.Element } {
  const test = createDeviceTest();
  const [level, setLevel] = createSignal<number>();
  const [failure, setFailure] = createSignal("");
  async function start(): Promise<void> {
    if (level() !== undefined) return;
    try {
      // Strong noise suppression would download its model first.
      await test.start(() => tryMicrophone(setLevel, false, "browser"));
      setLevel((db) => db ?? LOWEST_DB);
      setFailure("");
    } catch (error) {
      setFailure(`${reasonOf(error)} ${text.microphone.listenOnly}`);
    }
  }
  const View = () => (
    <div class={styles.microphone}>
      <Show
        when={level() !== undefined}
        fallback={
          <Button icon="mic" wide onClick={() => void start()}>
            {text.microphone.check}
          </Button>
        }
      >
        <div class={styles.level}>
          <Icon name="mic" />
          <LevelMeter label={text.microphone.check} db={level() ?? LOWEST_DB} />
        </div>
        <p class="soft small">{text.microphone.hint}</p>
      </Show>
      <Show when={failure()}>
        <p class="soft small" role="alert">
          {failure()}
        </p>
      </Show>
    </div>
  );
  return { start, View };
}
