// Home: the favorites, drafts, followed threads and DMs of all communities, and the link to the friends page.
import { type JSX, Show } from "solid-js";
import type { Channel } from "../../core/api/types.ts";
import { favorites } from "../../i18n/favorites.ts";
import { home as text } from "../../i18n/home.ts";
import { shell } from "../../i18n/shell.ts";
import { channels } from "../../store/guilds/channels.ts";
import { place } from "../../store/shell/place.ts";
import { friendRequestCount } from "../../store/users/relationships.ts";
import { Badge } from "../../ui/Badge.tsx";
import { IconButton } from "../../ui/Button.tsx";
import { createEntrySignal } from "../../ui/history/entries.ts";
import { Icon } from "../../ui/Icon.tsx";
import { narrow } from "../../ui/media.ts";
import { follow } from "../../ui/router.ts";
import { WindowedList } from "../../ui/WindowedList.tsx";
import { openDialog } from "../shell/dialogs.ts";
import styles from "./Home.module.css";
import { HomeRow } from "./HomeRow.tsx";
import { createSections } from "./sections.ts";

/** Further threads wait behind a button, so that the DMs stay in view. */
const MAX_THREADS = 3;

export function HomeList(): JSX.Element {
  let list!: HTMLElement;
  const sections = createSections();
  const [showsAllThreads, setShowsAllThreads] = createEntrySignal("home.allThreads", false);

  function Section(props: { title: string; each: Channel[]; tool?: JSX.Element }): JSX.Element {
    return (
      <Show when={props.each.length}>
        <div class={styles.title}>
          <h2>{props.title}</h2>
          {props.tool}
        </div>
        <WindowedList each={props.each} scroller={() => list} keep={channels[place().channel ?? ""]} label={props.title}>
          {(channel) => <HomeRow channel={channel} />}
        </WindowedList>
      </Show>
    );
  }

  return (
    <nav ref={list} class={styles.list} aria-label={text.title}>
      <div class={styles.top}>
        <a
          class={styles.friends}
          href="/channels/@me"
          aria-current={!narrow() && place().guild === "@me" && place().channel === null ? "page" : undefined}
          onClick={follow}
        >
          <Icon name="people" />
          <span class="grow">{shell.friends}</span>
          <Badge count={friendRequestCount()} words={shell.direct.requests({ count: friendRequestCount() })} />
        </a>
        <IconButton icon="plus" label={shell.direct.add} onClick={() => openDialog({ kind: "dm" })} />
      </div>
      <Section title={favorites.title} each={sections.favorites()} />
      <Section title={text.drafts} each={sections.drafts()} />
      <Section
        title={text.threads}
        each={showsAllThreads() ? sections.threads() : sections.threads().slice(0, MAX_THREADS)}
        tool={
          <Show when={sections.threads().length > MAX_THREADS}>
            <button type="button" aria-expanded={showsAllThreads()} onClick={() => setShowsAllThreads(!showsAllThreads())}>
              {showsAllThreads() ? text.showLess : text.showAll({ count: sections.threads().length })}
            </button>
          </Show>
        }
      />
      <Section title={shell.directMessages} each={sections.dms()} />
      <Show when={Object.values(sections).every((section) => !section().length)}>
        <p class={styles.empty}>{shell.direct.nothing}</p>
      </Show>
    </nav>
  );
}
