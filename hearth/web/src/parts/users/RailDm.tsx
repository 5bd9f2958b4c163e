// A direct message with unread messages, as an avatar in the rail.
import { createSignal, type JSX, Show, Suspense } from "solid-js";
import { lazy } from "../../ui/loading/lazy.ts";
import type { Channel } from "../../core/api/types.ts";
import { shell } from "../../i18n/shell.ts";
import { channelName } from "../../store/guilds/channels.ts";
import { mentionsIn } from "../../store/notifications/reads.ts";
import { Badge } from "../../ui/Badge.tsx";
import { atPointer, type Spot } from "../../ui/Menu.tsx";
import { longPress } from "../../ui/press.ts";
import { follow } from "../../ui/router.ts";
import { PrivateFace } from "./Face.tsx";
import styles from "../guilds/Rail.module.css";

const PrivateMenu = lazy(() => import("../messages/dms/PrivateMenu.tsx"));

export function RailDm(props: { channel: Channel }): JSX.Element {
  const { channel } = props;
  const [menu, setMenu] = createSignal<Spot | null>(null);
  const openMenu = (x: number, y: number) => setMenu(atPointer(x, y));
  return (
    <li>
      <a
        class={styles.entry}
        href={`/channels/@me/${channel.id}`}
        aria-label={`${channelName(channel)}, ${shell.direct.unread({ count: mentionsIn(channel) })}`}
        draggable={false}
        data-unread
        data-mentions={mentionsIn(channel)}
        data-tip={channelName(channel)}
        data-tip-at="end"
        onClick={follow}
        onPointerDown={longPress(openMenu)}
        onContextMenu={(event) => {
          event.preventDefault();
          openMenu(event.clientX, event.clientY);
        }}
      >
        <PrivateFace channel={channel} size={48} status={false} />
        <Badge count={mentionsIn(channel)} class={styles.badge} />
      </a>
      <Suspense>
        <Show when={menu()}>{(at) => <PrivateMenu channel={channel} at={at()} onClose={() => setMenu(null)} />}</Show>
      </Suspense>
    </li>
  );
}
