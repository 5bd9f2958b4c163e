// One conversation of the home list.
import { createSignal, type JSX, Show, Suspense } from "solid-js";
import { type Channel, ChannelType } from "../../core/api/types.ts";
import { home } from "../../i18n/home.ts";
import { shell } from "../../i18n/shell.ts";
import { channelName } from "../../store/guilds/channels.ts";
import { guilds } from "../../store/guilds/guilds.ts";
import { mutedChannel } from "../../store/notifications/notify.ts";
import { isUnread, mentionsIn } from "../../store/notifications/reads.ts";
import { draggedPane, isOpenChannel, pane } from "../../store/shell/place.ts";
import { Badge } from "../../ui/Badge.tsx";
import { IconButton } from "../../ui/Button.tsx";
import { Icon } from "../../ui/Icon.tsx";
import { lazy } from "../../ui/loading/lazy.ts";
import { narrow } from "../../ui/media.ts";
import { atPointer, type Spot } from "../../ui/Menu.tsx";
import { longPress } from "../../ui/press.ts";
import { follow } from "../../ui/router.ts";
import { channelIcon } from "../guilds/channels/ChannelTree.tsx";
import { closeConversation } from "../messages/dms/closeConversation.ts";
import { channelPath } from "../shell/keyboard/navigation.ts";
import { MoreButton } from "../shell/MoreButton.tsx";
import { CustomStatus } from "../users/CustomStatus.tsx";
import { ConversationFace } from "./ConversationFace.tsx";
import styles from "./Home.module.css";
import { LastLine } from "./LastLine.tsx";
import { e2ee } from "../../i18n/e2ee.ts";
import { isEncrypted } from "../../store/e2ee/keys.ts";

const HomeMenu = lazy(() => import("./HomeMenu.tsx"));

const text = shell.direct;

export function HomeRow(props: { channel: Channel }): JSX.Element {
  const { channel } = props;
  const isDm = channel.type === ChannelType.DM;
  const [menu, setMenu] = createSignal<Spot | null>(null);
  const openMenu = (x: number, y: number) => setMenu(atPointer(x, y));
  const count = () => mentionsIn(channel);
  const name = () => channelName(channel);
  // A phone keeps the list behind the conversation.
  const isShown = () => !narrow() || (draggedPane() ?? pane()) === "nav";
  return (
    <div class={styles.line} data-place={channel.id}>
      <a
        class={styles.entry}
        href={channelPath(channel)}
        aria-current={isOpenChannel(channel.id) ? "page" : undefined}
        data-unread={isUnread(channel) || undefined}
        data-muted={mutedChannel(channel) || undefined}
        onClick={follow}
        onPointerDown={longPress(openMenu)}
        onContextMenu={(event) => {
          event.preventDefault();
          openMenu(event.clientX, event.clientY);
        }}
      >
        <ConversationFace channel={channel} size={narrow() ? 44 : 32} status />
        <span class={styles.names}>
          <span class={styles.name}>
            <Show when={channel.guild_id}>
              <Icon name={channelIcon(channel)} size={14} />
            </Show>
            <span class="cut">{name()}</span>{" "}
            <Show when={isEncrypted(channel.id)}>
              <span class="soft" role="img" aria-label={e2ee.lock.listed}>
                <Icon name="lock" size={14} />
              </span>
            </Show>
            <Show
              when={guilds[channel.guild_id ?? ""]}
              fallback={isDm && !narrow() && <CustomStatus id={channel.recipient_ids?.[0] ?? ""} />}
            >
              {(guild) => (
                <span class="cut soft small" data-community>
                  {guild().name}
                </span>
              )}
            </Show>
          </span>
          <Show when={isShown()}>
            <LastLine channel={channel} />
          </Show>
        </span>
        <Show
          when={count() || !isUnread(channel)}
          fallback={<span class={`${styles.dot} ${styles.count}`} role="img" aria-label={home.unread} />}
        >
          <Badge class={styles.count} count={count()} words={text.unread({ count: count() })} />
        </Show>
      </a>
      <span class={styles.tools}>
        <MoreButton name={name()} open={menu() !== null} onOpen={setMenu} />
        <Show when={isDm}>
          <IconButton icon="close" size={16} label={text.close({ name: name() })} onClick={() => closeConversation(channel)} />
        </Show>
      </span>
      <Show when={menu()}>
        {(at) => (
          <Suspense>
            <HomeMenu channel={channel} at={at()} onClose={() => setMenu(null)} />
          </Suspense>
        )}
      </Show>
    </div>
  );
}
