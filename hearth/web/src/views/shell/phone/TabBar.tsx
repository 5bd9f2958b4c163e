// A phone's bottom tabs.
import { batch, createMemo, type JSX, Show } from "solid-js";
import { home } from "../../../i18n/home.ts";
import { shell } from "../../../i18n/shell.ts";
import { tabs as text } from "../../../i18n/tabs.ts";
import { isAtHome, parentTab } from "../../../parts/shell/pages.ts";
import { lastDmOrCommunity } from "../../../parts/shell/keyboard/navigation.ts";
import { Face } from "../../../parts/users/Face.tsx";
import { guildList, guilds } from "../../../store/guilds/guilds.ts";
import { dmCount, inboxCount } from "../../../store/notifications/counts.ts";
import { guildBadge } from "../../../store/notifications/reads.ts";
import { homeTab, panel, place, setHomeTab, setPane, setPanel } from "../../../store/shell/place.ts";
import { myId, seemsConnected } from "../../../store/users/session.ts";
import { Badge } from "../../../ui/Badge.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import { navigate } from "../../../ui/router.ts";
import styles from "./TabBar.module.css";

type TabName = ReturnType<typeof homeTab> | "inbox";

const currentTab = (): TabName => (panel() === "inbox" ? "inbox" : isAtHome() ? homeTab() : parentTab());

function select(tab: TabName): void {
  batch(() => {
    if (tab === "inbox") return setPanel("inbox");
    setPanel("none");
    setHomeTab(tab);
    setPane("nav");
    if (tab === "communities" && !guilds[place().guild ?? ""] && guildList().length) {
      navigate(lastDmOrCommunity({ ...place(), guild: "@me" }), { keepCover: true });
    }
  });
}

export default function TabBar(): JSX.Element {
  const badges = createMemo(() => guildList().map((guild) => guildBadge(guild.id)));
  return (
    <nav class={styles.bar} aria-label={text.label}>
      <Tab name="dms" label={home.title} count={dmCount()}>
        <Icon name="home" size={24} />
      </Tab>
      <Tab name="communities" label={shell.rail.label} isUnread={badges().some((badge) => badge.unread)}>
        <Icon name="people" size={24} />
      </Tab>
      <Tab name="inbox" label={shell.header.inbox} count={inboxCount()}>
        <Icon name="at" size={24} />
      </Tab>
      <Tab name="you" label={shell.status.you}>
        <Face id={myId()} size={24} status={seemsConnected()} />
      </Tab>
    </nav>
  );
}

function Tab(props: { name: TabName; label: string; count?: number; isUnread?: boolean; children: JSX.Element }): JSX.Element {
  const spoken = () => {
    if (props.count) return text.news({ name: props.label, count: props.count });
    return props.isUnread ? shell.rail.unread({ name: props.label }) : props.label;
  };
  return (
    <button type="button" aria-current={currentTab() === props.name ? "page" : undefined} onClick={() => select(props.name)}>
      <span class={styles.icon} aria-hidden="true">
        {props.children}
        <Badge count={props.count ?? 0} class={styles.count} />
        <Show when={props.isUnread}>
          <span class={styles.dot} />
        </Show>
      </span>
      <span class="unseen">{spoken()}</span>
      <span class="cut" aria-hidden="true">
        {props.label}
      </span>
    </button>
  );
}
