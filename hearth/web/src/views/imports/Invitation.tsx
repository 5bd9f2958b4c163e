// The message that invites everybody from the old community, and the bot that posts it and sends codes.
import { createSignal, type JSX, Show } from "solid-js";
import { type Invitation as State, steerInvitation } from "../../actions/imports/claims.ts";
import { longDate } from "../../core/time/time.ts";
import type { Id } from "../../core/api/types.ts";
import { claims } from "../../i18n/claims.ts";
import styles from "../../parts/imports/claims.module.css";
import { allHidden, HiddenChannels, hiddenIn } from "../../parts/imports/HiddenChannels.tsx";
import { confirm } from "../../parts/shell/dialogs.ts";
import { channels } from "../../store/guilds/channels.ts";
import { guilds } from "../../store/guilds/guilds.ts";
import { myId } from "../../store/users/session.ts";
import { Button } from "../../ui/Button.tsx";
import { copy } from "../../ui/clipboard.ts";
import { SelectField, TextArea, TextField } from "../../ui/Field.tsx";
import { sending } from "../../ui/sending.ts";
import { attempt, say } from "../../ui/toast.tsx";

const text = claims.invitation;

export function Invitation(props: { guildId: Id; service: string; state: State; onChange: () => void }): JSX.Element {
  const [edited, setEdited] = createSignal<string>();
  const [chosen, setChosen] = createSignal<Id>();
  const [token, setToken] = createSignal("");
  const guild = () => guilds[props.guildId];
  const owner = () => guild()?.owner_id === myId();
  const message = () => edited() ?? text.message({ community: guild()?.name ?? "", link: props.state.url ?? "" });
  const places = () =>
    Object.values(channels)
      .filter((one) => one.guild_id === props.guildId && (one.type === 0 || one.type === 5))
      .sort((a, b) => (a.position ?? 0) - (b.position ?? 0));
  const place = () => channels[chosen() ?? ""] ?? places()[0];
  const steer = async (body: Parameters<typeof steerInvitation>[1]) => {
    await steerInvitation(props.guildId, body);
    props.onChange();
  };
  const post = () =>
    confirm({
      title: text.postTitle({ channel: `#${place()?.name}` }),
      text: text.postText,
      action: text.post,
      harmless: true,
      run: () => steer({ step: "post", channel_id: place()?.id, content: message() }).then(() => say(text.posted)),
    });
  const forget = () => confirm({ title: text.forgetTitle, text: text.forgetText, action: text.forget, run: () => steer({ step: "forget_bot" }) });
  const saving = sending(() => steer({ step: "set_bot", token: token() }).then(() => setToken("")));
  return (
    <>
      <section class={styles.stack}>
        <div>
          <h2>{text.title}</h2>
          <p class="soft">{text.intro}</p>
        </div>
        <Show when={allHidden(props.guildId)}>
          <HiddenChannels guildId={props.guildId} hidden={hiddenIn(props.guildId)} />
        </Show>
        <Show
          when={props.state.url}
          fallback={
            <div class={styles.buttons}>
              <Button kind={allHidden(props.guildId) ? "plain" : "primary"} icon="mail" onClick={() => void attempt(() => steer({ step: "create" }))}>
                {text.create}
              </Button>
            </div>
          }
        >
          <TextArea label={text.label} rows={5} maxLength={2000} value={message()} onInput={(event) => setEdited(event.currentTarget.value)} />
          <div class={styles.buttons}>
            <Button kind="primary" icon="copy" onClick={() => void copy(message())}>
              {text.copy}
            </Button>
            <Button icon="link" onClick={() => void copy(props.state.url ?? "")}>
              {text.copyLink}
            </Button>
          </div>
          <Show when={owner() && props.state.bot_until && place()}>
            <div class={styles.line}>
              <SelectField label={text.channel} value={place()?.id} options={places().map((one) => [one.id, `#${one.name}`])} onChange={(event) => setChosen(event.currentTarget.value)} />
              <Button icon="send" onClick={post}>
                {text.post}
              </Button>
            </div>
          </Show>
        </Show>
      </section>
      <Show when={props.service === "discord" && owner()}>
        <section class={styles.stack}>
          <div>
            <h2>{text.bot}</h2>
            <p class="soft">{props.state.bot_until ? text.botUntil({ date: longDate(Date.parse(props.state.bot_until)) }) : text.noBot}</p>
          </div>
          <Show
            when={!props.state.bot_until}
            fallback={
              <div class={styles.buttons}>
                <Button onClick={forget}>{text.forget}</Button>
              </div>
            }
          >
            <form
              class={styles.line}
              onSubmit={(event) => {
                event.preventDefault();
                void saving.send();
              }}
            >
              <TextField label={text.token} type="password" autocomplete="off" required maxLength={200} value={token()} onInput={(event) => setToken(event.currentTarget.value)} />
              <Button type="submit" busy={saving.busy()}>
                {text.save}
              </Button>
            </form>
            <Show when={saving.error()}>
              <p class="bad" role="alert">
                {saving.error()}
              </p>
            </Show>
          </Show>
        </section>
      </Show>
    </>
  );
}
