// One event: its time, place and description, and what the person can do with it.
import { createSignal, type JSX, Show } from "solid-js";
import { createInvite } from "../../../actions/guilds/guilds.ts";
import { changeEvent, deleteEvent, downloadEvent } from "../../../actions/community/planned.ts";
import { join } from "../../../actions/voice/voice.ts";
import { coverUrl, type Planned, Status } from "../../../core/community/planned.ts";
import { events as text } from "../../../i18n/events.ts";
import { shell } from "../../../i18n/shell.ts";
import { channels, channelTree, isWritten, may } from "../../../store/guilds/channels.ts";
import { publicOrigin } from "../../../store/shell/origins.ts";
import { Button, IconButton } from "../../../ui/Button.tsx";
import { copy } from "../../../ui/clipboard.ts";
import { Icon } from "../../../ui/Icon.tsx";
import { below, Menu, type MenuItem, type Spot } from "../../../ui/Menu.tsx";
import { navigate } from "../../../ui/router.ts";
import { attempt } from "../../../ui/toast.tsx";
import { confirm } from "../../shell/dialogs.ts";
import { saveFile } from "../../shell/saveFile.ts";
import { Markdown } from "../../messages/markup/Markdown.tsx";
import styles from "./Events.module.css";
import { RsvpButtons } from "./Rsvp.tsx";
import { describeRule } from "./rhythms.ts";
import { iconOf, mayChange, placeOf, whenOf } from "./words.ts";

const WEEK_S = 604_800;

/** A `whole` card has the full description, and no button for the details. */
export function EventCard(props: { event: Planned; whole: boolean; reload: () => Promise<void>; onOpen: () => void; onEdit: () => void; onLeave: () => void }): JSX.Element {
  const { event } = props;
  const [menu, setMenu] = createSignal<Spot | null>(null);
  const running = () => event.status === Status.ACTIVE;
  const channel = () => channels[event.channel_id ?? ""];
  const run = (work: () => Promise<unknown>) => void attempt(work).then(props.reload);
  const ask = (words: typeof text.ask.delete, work: () => Promise<unknown>) =>
    confirm({ title: words.title({ name: event.name }), text: words.text, action: words.action, run: () => work().then(props.reload) });
  const enter = () => {
    const there = channel();
    if (!there) return;
    navigate(`/channels/${event.guild_id}/${there.id}`);
    join(there);
    props.onLeave();
  };
  const door = () => [channel(), ...channelTree(event.guild_id).flatMap((branch) => branch.channels)].find((one) => isWritten(one) && may(one, "CREATE_INSTANT_INVITE"));
  const createLink = async (channelId: string) => {
    const { code } = await createInvite(channelId, { max_age: WEEK_S, max_uses: 0 });
    return `${publicOrigin()}/invite/${code}?event=${event.id}`;
  };
  const items = (): MenuItem[] => {
    const list: MenuItem[] = [{ text: text.copyLink, icon: "link", run: () => void copy(`${publicOrigin()}/events/${event.guild_id}/${event.id}`) }];
    const entrance = door();
    if (entrance) list.push({ text: text.copyInvite, icon: "mail", run: () => void attempt(() => copy(createLink(entrance.id))) });
    list.push({
      text: text.calendar.add,
      icon: "calendar",
      run: () => void attempt(async () => saveFile(await downloadEvent(event), `${event.name}.ics`)),
    });
    if (!mayChange(event)) return list;
    list.push({ text: text.edit, icon: "pencil", apart: true, run: props.onEdit });
    if (running()) list.push({ text: text.end, icon: "stop", run: () => ask(text.ask.end, () => changeEvent(event, { status: Status.COMPLETED })) });
    else list.push({ text: text.start, icon: "play", run: () => run(() => changeEvent(event, { status: Status.ACTIVE })) });
    const last = running()
      ? () => ask(text.ask.delete, () => deleteEvent(event))
      : () => ask(event.recurrence_rule ? text.ask.cancelSeries : text.ask.cancel, () => changeEvent(event, { status: Status.CANCELED }));
    list.push({ text: running() ? text.ask.delete.action : event.recurrence_rule ? text.ask.cancelSeries.action : text.ask.cancel.action, icon: "trash", bad: true, apart: true, run: last });
    return list;
  };
  return (
    <article class={styles.card} aria-label={event.name}>
      <Show when={coverUrl(event)}>{(url) => <img class={styles.cover} src={url()} alt="" />}</Show>
      <p class={styles.when}>
        <Show when={running()}>
          <span class={styles.live}>{shell.channels.live}</span>
        </Show>
        <time datetime={event.scheduled_start_time}>{whenOf(event)}</time>
        <Show when={event.recurrence_rule}>{(rule) => <span class="soft">{describeRule(rule(), new Date(event.scheduled_start_time))}</span>}</Show>
      </p>
      <h3 dir="auto">{event.name}</h3>
      <Show when={event.description}>{(about) => <Markdown text={about()} guildId={event.guild_id} class={props.whole ? undefined : styles.brief} />}</Show>
      <div class={styles.foot}>
        <p class={styles.facts}>
          <span>
            <Icon name={iconOf(event)} size={16} /> <Markdown form="inline" text={placeOf(event)} guildId={event.guild_id} />
          </span>
          <span>
            <Icon name="people" size={16} /> {text.attendees({ count: event.user_count ?? 0 })}
            <Show when={event.declined_count}>{(count) => <> · {text.declined({ count: count() })}</>}</Show>
          </span>
        </p>
        <div class={styles.buttons}>
          <Show when={running() && may(channel(), "CONNECT") && channel()}>
            <Button kind="primary" onClick={enter}>
              {text.join}
            </Button>
          </Show>
          <RsvpButtons event={event} run={run} />
          <Show when={!props.whole}>
            <Button kind="quiet" onClick={props.onOpen}>
              {text.details}
            </Button>
          </Show>
          <IconButton icon="dots" label={text.more({ name: event.name })} aria-haspopup="menu" aria-expanded={menu() !== null} onClick={(click) => setMenu(below(click.currentTarget))} />
        </div>
      </div>
      <Show when={menu()}>{(at) => <Menu label={event.name} at={at()} items={items()} onClose={() => setMenu(null)} />}</Show>
    </article>
  );
}
