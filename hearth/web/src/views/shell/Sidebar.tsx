// The lists of communities, channels and DMs: a sidebar on wide screens, and the home screen on phones.
import { type JSX, Match, Show, Suspense, Switch } from "solid-js";
import { home } from "../../i18n/home.ts";
import { shell } from "../../i18n/shell.ts";
import { ChannelTree } from "../../parts/guilds/channels/ChannelTree.tsx";
import { GuildBanner } from "../../parts/guilds/GuildBanner.tsx";
import { GuildHead } from "../../parts/guilds/GuildHead.tsx";
import { Rail } from "../../parts/guilds/Rail.tsx";
import { HomeList } from "../../parts/home/HomeList.tsx";
import { Connection } from "../../parts/shell/Connection.tsx";
import { openDialog } from "../../parts/shell/dialogs.ts";
import { isAtHome, parentTab } from "../../parts/shell/pages.ts";
import { Placeholder } from "../../parts/shell/LoadStatus.tsx";
import { ServerIcon } from "../../parts/shell/ServerIcon.tsx";
import { SelfBar } from "../../parts/users/SelfBar.tsx";
import { guilds } from "../../store/guilds/guilds.ts";
import { serverName } from "../../store/shell/identity.ts";
import { homeTab, place } from "../../store/shell/place.ts";
import { own } from "../../store/voice/voice.ts";
import { keepFocus } from "../../ui/focus.ts";
import { lazy } from "../../ui/loading/lazy.ts";
import { narrow } from "../../ui/media.ts";
import styles from "./Shell.module.css";
import FindBar from "./phone/FindBar.tsx";
import NoCommunity from "./phone/NoCommunity.tsx";
import You from "./phone/You.tsx";

const VoicePanel = lazy(() => import("../../parts/voice/VoicePanel.tsx"));

/** `isReady` is false while the lists would delay the first messages. */
export function Sidebar(props: { isReady: boolean; isInert: boolean }): JSX.Element {
  const guild = () => guilds[place().guild ?? ""];
  const tab = () => (isAtHome() ? homeTab() : narrow() ? parentTab() : guild() ? "communities" : "dms");
  const List = (list: { children: JSX.Element }) => (
    <Show when={props.isReady}>
      <Show when={narrow()}>
        <div class={styles.find}>
          <FindBar />
        </div>
      </Show>
      <div class={styles.list} data-region>
        {list.children}
      </div>
    </Show>
  );
  return (
    <div class={styles.nav} inert={props.isInert} data-tab={tab()} role={isAtHome() ? "main" : undefined}>
      <Show when={isAtHome()}>
        <div class={styles.status}>
          <h1 class="unseen">{{ communities: shell.rail.label, dms: home.title, you: shell.status.you }[tab()]}</h1>
          <Connection />
        </div>
      </Show>
      <div class={styles.rail} data-region>
        <Show when={props.isReady}>
          <Rail onAdd={() => openDialog({ kind: "add" })} />
        </Show>
      </div>
      <div class={styles.side}>
        <Switch>
          <Match when={tab() === "dms"}>
            <header class={styles.head} role={narrow() ? "none" : undefined}>
              {!narrow() && <ServerIcon size={22} />}
              <span class="cut">{narrow() ? home.title : serverName()}</span>
            </header>
            <List>
              <HomeList />
            </List>
          </Match>
          <Match when={tab() === "communities" && guild()}>
            {(one) => (
              <>
                <Show when={narrow()}>
                  <GuildBanner guildId={one().id} />
                </Show>
                <GuildHead guild={one()} />
                <List>
                  <ChannelTree guildId={one().id} />
                </List>
              </>
            )}
          </Match>
          <Match when={isAtHome()}>
            <div class={styles.list} data-region>
              <Suspense fallback={<Placeholder />}>{tab() === "you" ? <You /> : <NoCommunity />}</Suspense>
            </div>
          </Match>
        </Switch>
        <div ref={keepFocus} data-region>
          <Show when={own.phase !== "none" && !narrow()}>
            <Suspense>
              <VoicePanel />
            </Suspense>
          </Show>
          <Show when={props.isReady && !narrow()}>
            <SelfBar />
          </Show>
        </div>
      </div>
    </div>
  );
}
