// Cards for links to this server: an invite, a channel, or a message that the reader can see.
import { createSignal, For, type JSX, Match, Show, Switch } from "solid-js";
import { acceptInvite, lookUpInvite } from "../../actions/guilds/guilds.ts";
import { getMessage } from "../../actions/messages/messages.ts";
import { iconUrl } from "../../core/api/cdn.ts";
import type { LinkedInvite, LinkedPlace } from "../../core/messages/links.ts";
import { Refusal } from "../../core/api/refusal.ts";
import { type Channel, type Id, type Invite, isGuestLink, type Message } from "../../core/api/types.ts";
import { cards as words } from "../../i18n/cards.ts";
import { channelName, channels, isPrivate, isVoice } from "../../store/guilds/channels.ts";
import { guilds } from "../../store/guilds/guilds.ts";
import { messages } from "../../store/messages/messages.ts";
import { session } from "../../store/users/session.ts";
import { Avatar } from "../../ui/Avatar.tsx";
import { Button } from "../../ui/Button.tsx";
import { Icon } from "../../ui/Icon.tsx";
import { follow } from "../../ui/router.ts";
import { attempt } from "../../ui/toast.tsx";
import { enter } from "../guilds/joined.ts";
import styles from "./Cards.module.css";
import { AppMark, AuthorFace, PrivateFace } from "../users/Face.tsx";
import { MessagePreview } from "./markup/Markdown.tsx";
import { plainText } from "./markup/plainText.ts";
import { isAgeGated } from "../../store/moderation/ageGate.ts";
import { createBackgroundResource } from "../../ui/loading/resource.ts";
import { offlineNote } from "../shell/offlineNote.ts";
import { speakerName } from "../../store/messages/speakers.ts";

export default function Cards(props: { links: (LinkedInvite | LinkedPlace)[] }): JSX.Element {
  return (
    <For each={props.links}>
      {(to) => {
        if ("invite" in to) return <InviteCard code={to.invite} />;
        const channel = channels[to.channel ?? ""];
        if (!channel) return null;
        return to.message ? <MessageCard channel={channel} id={to.message} /> : <ChannelCard channel={channel} />;
      }}
    </For>
  );
}

/** Answers of the server. Rows of the timeline come and go, and must not ask again each time. */
const known = new Map<string, Promise<unknown>>();
const KEPT_MS = 300_000;

/** Return whether the server has answered. Without an answer, a card tries again. */
const isAnswer = (failure: unknown): failure is Refusal => failure instanceof Refusal && !failure.passing;

function once<T>(key: string, ask: () => Promise<T>): Promise<T> {
  const before = known.get(key) as Promise<T> | undefined;
  if (before) return before;
  const answer = ask();
  const forget = () => known.delete(key);
  known.set(key, answer);
  setTimeout(forget, KEPT_MS);
  // A refusal is an answer too. Without any, the next card asks again.
  answer.catch((failure) => isAnswer(failure) || forget());
  return answer;
}

function Card(props: { face: JSX.Element; title: JSX.Element; text?: JSX.Element; action?: JSX.Element; busy?: boolean }): JSX.Element {
  const note = () => props.busy && offlineNote();
  return (
    <div class={styles.card} role="group" aria-busy={props.busy && !note()}>
      {props.face}
      <div class={styles.words}>
        <p class={`${styles.title} cut`} dir="auto">
          {props.title}
        </p>
        <p class={styles.text} dir="auto">
          {note() || props.text}
        </p>
      </div>
      {props.action}
    </div>
  );
}

const Sign = (props: { name: "hash" | "volume" | "mail" | "chat" }) => (
  <span class={styles.sign}>
    <Icon name={props.name} size={22} />
  </span>
);

function InviteCard(props: { code: string }): JSX.Element {
  const [invite, setInvite] = createSignal<Invite>();
  const [lost, setLost] = createSignal<string>();
  const [busy, setBusy] = createSignal(false);
  createBackgroundResource(() => !invite() && !lost() && session.connection === "ready", () =>
    once(`invite ${props.code}`, () => lookUpInvite(props.code)).then(setInvite, (failure) => {
      if (!isAnswer(failure)) throw failure;
      setLost(failure.status === 404 ? words.expired : words.unknown);
    }),
  );
  const join = async () => {
    if (isGuestLink(invite() as Invite)) return void open(`/guest/${props.code}`, "_blank", "noopener");
    setBusy(true);
    await attempt(async () => {
      enter(await acceptInvite(props.code));
    });
    setBusy(false);
  };
  const numbers = (one: Invite) => {
    const { approximate_member_count: count, approximate_presence_count: online } = one;
    return [count && words.members({ count }), online && words.online({ count: online })].filter(Boolean).join(" · ");
  };
  return (
    <Show when={invite()} fallback={<Card busy={!lost()} face={<Sign name="mail" />} title={lost()} text={lost() === words.expired && words.expiredHint} />}>
      {(one) => {
        const { guild } = one();
        return (
          <Card
            face={<Avatar id={guild.id} name={guild.name} src={iconUrl(guild)} size={44} square />}
            title={guild.name}
            text={numbers(one())}
            action={
              <Show
                when={guilds[guild.id]}
                fallback={
                  <Button kind="primary" busy={busy()} aria-label={words.joinInvite({ community: guild.name })} onClick={() => void join()}>
                    {words.join}
                  </Button>
                }
              >
                <Jump to={isGuestLink(one()) ? [guild.id, one().channel?.id ?? ""] : [guild.id]} label={words.openInvite({ community: guild.name })}>
                  {words.open}
                </Jump>
              </Show>
            }
          />
        );
      }}
    </Show>
  );
}

/** Return the community of a channel, or words for a private one. */
const homeOf = (channel: Channel) => guilds[channel.guild_id ?? ""]?.name ?? words.direct;

const placeOf = (channel: Channel): Id[] => [channel.guild_id ?? "@me", channel.id];

const nameOf = (channel: Channel) => (isPrivate(channel) ? channelName(channel) : `#${channelName(channel)}`);

/** A link that covers its card. Narrow cards show an arrow instead of its word. */
function Jump(props: { to: Id[]; label: string; children: JSX.Element }): JSX.Element {
  return (
    <a class={styles.jump} href={["/channels", ...props.to].join("/")} aria-label={props.label} onClick={follow}>
      <span>{props.children}</span>
      <Icon name="chevron" />
    </a>
  );
}

function ChannelCard(props: { channel: Channel }): JSX.Element {
  return (
    <Card
      face={
        <Show when={isPrivate(props.channel)} fallback={<Sign name={isVoice(props.channel) ? "volume" : "hash"} />}>
          <PrivateFace channel={props.channel} size={44} />
        </Show>
      }
      title={channelName(props.channel)}
      text={[homeOf(props.channel), props.channel.topic && !isAgeGated(props.channel.id) && plainText(props.channel.topic, props.channel.guild_id)].filter(Boolean).join(" · ")}
      action={
        <Jump to={placeOf(props.channel)} label={words.openChannel({ channel: nameOf(props.channel) })}>
          {words.open}
        </Jump>
      }
    />
  );
}

function MessageCard(props: { channel: Channel; id: Id }): JSX.Element {
  const [loaded, setLoaded] = createSignal<Message | null>();
  const message = () => messages[props.id] ?? loaded();
  // The timeline of the other channel may forget the message.
  createBackgroundResource(() => message() === undefined && session.connection === "ready", () =>
    once(`message ${props.id}`, () => getMessage(props.channel.id, props.id)).then(setLoaded, (failure) => {
      if (!isAnswer(failure)) throw failure;
      setLoaded(null);
    }),
  );
  return (
    <Switch fallback={<Card busy face={<Sign name="chat" />} title={nameOf(props.channel)} />}>
      <Match when={message()}>
        {(found) => {
          const name = () => speakerName(props.channel.guild_id, found());
          return (
            <Card
              face={<AuthorFace message={found()} guildId={props.channel.guild_id} size={44} />}
              title={
                <>
                  <bdi>{name()}</bdi> <AppMark message={found()} /> <span class={styles.where}>{nameOf(props.channel)}</span>
                </>
              }
              text={<MessagePreview message={found()} guildId={props.channel.guild_id} />}
              action={
                <Jump to={[...placeOf(props.channel), props.id]} label={words.jumpTo({ name: name() })}>
                  {words.jump}
                </Jump>
              }
            />
          );
        }}
      </Match>
      <Match when={message() === null}>
        <Card face={<Sign name="chat" />} title={nameOf(props.channel)} text={words.gone} />
      </Match>
    </Switch>
  );
}
