// The bar above the conversation: its name and topic, and buttons for calls, pins, members and search.
import { createMemo, createSignal, Index, type JSX, onCleanup, onMount, Show } from "solid-js";
import { isForum, isThread } from "../../core/threads/threads.ts";
import type { Channel } from "../../core/api/types.ts";
import { navigation } from "../../i18n/navigation.ts";
import { shell } from "../../i18n/shell.ts";
import { tabs } from "../../i18n/tabs.ts";
import { threadLinks } from "../../i18n/threadLinks.ts";
import { channels, isPrivate, signedName } from "../../store/guilds/channels.ts";
import { panel } from "../../store/shell/place.ts";
import { shortcut } from "../../store/shell/keys.ts";
import { homeCount } from "../../store/notifications/counts.ts";
import { IconButton } from "../../ui/Button.tsx";
import { Icon, type IconName } from "../../ui/Icon.tsx";
import { titleIcon } from "../guilds/channels/ChannelTree.tsx";
import { PrivateFace } from "../users/Face.tsx";
import { keysFor } from "./keyboard/keyWords.ts";
import { openSwitcher } from "./keyboard/switcher.ts";
import styles from "./Header.module.css";
import { type HeaderCommand, headerCommands } from "./headerCommands.ts";
import { fitCommands, Rank } from "./headerFit.ts";
import { HeaderMenu } from "./HeaderMenu.tsx";
import { narrow, tight, touch } from "../../ui/media.ts";
import { findEarlier, followWith, navigate } from "../../ui/router.ts";
import { TitleWithTopic } from "../messages/markup/Topic.tsx";
import { isAgeGated } from "../../store/moderation/ageGate.ts";
import { goBack, leadsToList, origin } from "./pages.ts";
import { Badge } from "../../ui/Badge.tsx";
import { guilds } from "../../store/guilds/guilds.ts";

const text = shell.header;

/** A thread's parent comes back as the user left it. */
const followUp = followWith((to) => {
  const from = origin();
  if (tight() && from?.path === to && !from.cover) goBack();
  else navigate(to, { view: findEarlier(({ path, cover }) => path === to && !cover)?.view });
});

function CommandButton(props: { command: HeaderCommand }): JSX.Element {
  const count = createMemo(() => props.command.count?.() ?? 0);
  // Each channel has new commands, but they mostly look the same.
  const label = createMemo(() => (count() ? tabs.news({ name: props.command.text, count: count() }) : props.command.text));
  const icon = createMemo(() => props.command.icon);
  const pressed = createMemo(() => props.command.pressed);
  return (
    <IconButton icon={icon()} label={label()} class={styles.command} pressed={pressed()} onClick={(event) => props.command.run(event.currentTarget)}>
      <Badge count={count()} class={styles.count} />
    </IconButton>
  );
}

export function Header(props: { title: string; channel?: Channel; icon?: IconName }): JSX.Element {
  const personal = () => (props.channel && isPrivate(props.channel) ? props.channel : undefined);
  const parentChannel = () => !narrow() && isThread(props.channel) && channels[props.channel?.parent_id ?? ""];
  const topic = () => props.channel && !isForum(props.channel) && !isAgeGated(props.channel.id) && props.channel.topic;
  const mentions = createMemo(() => (narrow() ? homeCount() : 0));
  const communityName = () => (narrow() ? guilds[props.channel?.guild_id ?? ""]?.name : undefined);
  const title = () => (
    <div class={styles.title}>
      <h1 class="cut">{props.title}</h1>
      <Show when={communityName()}>
        <p class="cut">{communityName()}</p>
      </Show>
    </div>
  );
  const backLabel = () => {
    if (!leadsToList()) return navigation.back;
    return mentions() ? text.openMentions({ count: mentions() }) : text.open;
  };

  let header!: HTMLElement;
  let ruler!: HTMLElement;
  let find!: HTMLButtonElement;
  /** How many icons fit beside the whole title. */
  const [slots, setSlots] = createSignal(Infinity);
  // An observer measures after the layout, so a channel switch forces none.
  const sizes = new ResizeObserver(() => {
    const { columnGap, paddingRight } = getComputedStyle(header);
    const gap = parseFloat(columnGap);
    const titleEnd = (header.querySelector("h1")?.getBoundingClientRect().left ?? 0) + ruler.offsetWidth;
    const iconsEnd = header.getBoundingClientRect().right - parseFloat(paddingRight) - find.offsetWidth;
    setSlots(Math.floor((iconsEnd - titleEnd - 3 * gap) / ((touch() ? 44 : 32) + gap)));
  });
  onMount(() => [header, ruler].forEach((element) => sizes.observe(element, { box: "border-box" })));
  onCleanup(() => sizes.disconnect());
  // A phone's header stays calm even if more would fit.
  const maxRank = () => (!narrow() ? Rank.RARE : touch() ? Rank.FREQUENT : Rank.COMMON);
  const commands = createMemo(() => fitCommands(headerCommands(props.channel), slots(), maxRank()));

  return (
    <header ref={header} class={styles.header}>
      <Show when={narrow()}>
        <button type="button" class={styles.menu} aria-label={backLabel()} data-back onClick={goBack}>
          <Icon name="back" />
          <Badge count={mentions()} class={styles.count} />
        </button>
      </Show>
      <Show when={parentChannel()}>
        {(parent) => (
          <a class={styles.parent} href={`/channels/${parent().guild_id}/${parent().id}`} aria-label={threadLinks.back({ channel: signedName(parent()) })} onClick={followUp}>
            <Icon name="back" size={18} />
            <span class="cut">{signedName(parent())}</span>
          </a>
        )}
      </Show>
      <Show when={personal()} fallback={<Icon name={props.icon ?? (props.channel ? titleIcon(props.channel) : "people")} class={styles.icon} />}>
        {(channel) => <PrivateFace channel={channel()} size={24} />}
      </Show>
      <Show when={topic()} fallback={title()}>
        {(words) => <TitleWithTopic title={props.title} communityName={communityName()} topic={words()} guildId={props.channel?.guild_id} />}
      </Show>
      <span ref={ruler} class={styles.ruler} data-title={props.title} data-with-topic={topic() ? "" : undefined} />
      <span class="grow" />
      <Index each={commands().icons}>
        {(command) => <CommandButton command={command()} />}
      </Index>
      <button ref={find} type="button" class={styles.find} data-find data-tip={shortcut("go") ? text.searchKeys({ keys: keysFor("go") }) : text.search} aria-label={text.search} aria-haspopup="dialog" data-searching={panel() === "search" || undefined} onClick={openSwitcher}>
        <Icon name="search" size={tight() ? 20 : 18} />
        <span>{text.search}</span>
      </button>
      <Show when={commands().menu.length}>
        <HeaderMenu commands={commands().menu} />
      </Show>
    </header>
  );
}
