// Direct messages and groups, and the link to the friends page.
import { createSignal, For, type JSX, Show, Suspense } from "solid-js";
import { lazy } from "../../../ui/loading/lazy.ts";
import { closeDm } from "../../../actions/users/closeDm.ts";
import { type Channel, ChannelType } from "../../../core/api/types.ts";
import { favorites } from "../../../i18n/favorites.ts";
import { shell } from "../../../i18n/shell.ts";
import { channelName } from "../../../store/guilds/channels.ts";
import { mutedChannel } from "../../../store/notifications/notify.ts";
import { draggedPane, isOpenChannel, pane, place } from "../../../store/shell/place.ts";
import { isUnread, mentionsIn } from "../../../store/notifications/reads.ts";
import { isFavorite, sidebarDms } from "../../../store/users/favorites.ts";
import { relationships } from "../../../store/users/relationships.ts";
import { Badge } from "../../../ui/Badge.tsx";
import { IconButton } from "../../../ui/Button.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import { atPointer, type Spot } from "../../../ui/Menu.tsx";
import { longPress } from "../../../ui/press.ts";
import { follow, navigate } from "../../../ui/router.ts";
import { attempt } from "../../../ui/toast.tsx";
import { CustomStatus } from "../../users/CustomStatus.tsx";
import { openDialog } from "../../shell/dialogs.ts";
import { PrivateFace } from "../../users/Face.tsx";
import { MoreButton } from "../../shell/MoreButton.tsx";
import styles from "./PrivateList.module.css";
import { narrow } from "../../../ui/media.ts";
import { DmPreview } from "./DmPreview.tsx";

const PrivateMenu = lazy(() => import("./PrivateMenu.tsx"));

const text = shell.direct;

export function PrivateList(): JSX.Element {
  const requests = () => Object.values(relationships).filter((one) => one.type === 3).length;
  return (
    <nav class={styles.list} aria-label={shell.directMessages}>
      <a class={styles.friends} href="/channels/@me" aria-current={place().guild === "@me" && place().channel === null ? "page" : undefined} onClick={follow}>
        <Icon name="people" />
        <span class="grow">{shell.friends}</span>
        <Badge count={requests()} words={text.requests({ count: requests() })} />
      </a>
      <h2 class={styles.title}>
        <span class={narrow() ? "unseen" : "grow"}>{shell.directMessages}</span>
        <IconButton icon="plus" size={16} label={text.add} onClick={() => openDialog({ kind: "dm" })} />
      </h2>
      <ul>
        <For each={sidebarDms()} fallback={<li class={styles.empty}>{text.nothing}</li>}>
          {(channel) => <Entry channel={channel} />}
        </For>
      </ul>
    </nav>
  );
}

/** Take a direct message out of the list. */
export function closeConversation(channelId: string): void {
  if (place().channel === channelId) navigate("/channels/@me");
  void attempt(() => closeDm(channelId));
}

function Entry(props: { channel: Channel }): JSX.Element {
  const group = () => props.channel.type === ChannelType.GROUP_DM;
  const count = () => mentionsIn(props.channel);
  const [menu, setMenu] = createSignal<Spot | null>(null);
  const open = (x: number, y: number) => setMenu(atPointer(x, y));
  const name = () => channelName(props.channel);
  const close = () => closeConversation(props.channel.id);
  return (
    <li class={styles.line} data-place={props.channel.id}>
      <a
        class={styles.entry}
        href={`/channels/@me/${props.channel.id}`}
        aria-current={isOpenChannel(props.channel.id) ? "page" : undefined}
        data-unread={isUnread(props.channel) || undefined}
        data-muted={mutedChannel(props.channel) || undefined}
        onClick={follow}
        onPointerDown={longPress(open)}
        onContextMenu={(event) => {
          event.preventDefault();
          open(event.clientX, event.clientY);
        }}
      >
        <PrivateFace channel={props.channel} size={narrow() ? 44 : 32} />
        <span class={styles.names}>
          <span class={styles.name}>
            <span class="cut">{name()}</span>
            <Show when={isFavorite(props.channel.id)}>
              <Icon name="pin" size={14} />
              <span class="unseen">{favorites.pinned}</span>
            </Show>
          </span>
          <Show when={!narrow()} fallback={(draggedPane() ?? pane()) === "nav" && <DmPreview channel={props.channel} />}>
            <Show when={group()} fallback={<CustomStatus id={props.channel.recipient_ids?.[0] ?? ""} />}>
              <span class="cut soft">{text.members({ count: (props.channel.recipient_ids?.length ?? 0) + 1 })}</span>
            </Show>
          </Show>
        </span>
        <Badge count={count()} words={text.unread({ count: count() })} />
      </a>
      <span class={styles.tools}>
        <MoreButton name={name()} open={menu() !== null} onOpen={setMenu} />
        <Show when={!group()}>
          <IconButton icon="close" size={16} label={text.close({ name: name() })} onClick={close} />
        </Show>
      </span>
      <Show when={menu()}>
        {(at) => (
          <Suspense>
            <PrivateMenu channel={props.channel} at={at()} onRemove={close} onClose={() => setMenu(null)} />
          </Suspense>
        )}
      </Show>
    </li>
  );
}
