// The components of a message. They are kept by position, so the focus stays on a button when the bot edits the message.
import { type Accessor, createMemo, createSignal, Index, type JSX, Show, untrack } from "solid-js";
import type * as Kind from "../../../core/bots/components.ts";
import type { Message } from "../../../core/api/types.ts";
import { common } from "../../../i18n/common.ts";
import { components as words } from "../../../i18n/components.ts";
import { channels } from "../../../store/guilds/channels.ts";
import { dismiss, failureAt } from "../../../store/bots/interactions.ts";
import { Icon } from "../../../ui/Icon.tsx";
import { Markdown } from "../../messages/markup/Markdown.tsx";
import { Collapsible, FoldsProvider } from "./Collapsible.tsx";
import styles from "./Components.module.css";
import { MessageButton, MessageSelect } from "./Controls.tsx";
import { FileDisplay, Gallery, Thumbnail } from "./Media.tsx";
import { OverflowMenu } from "./OverflowMenu.tsx";
import { hasLostRole, offeredRole, RoleMenuButton } from "./RoleMenuButton.tsx";

export default function Components(props: { message: Message }): JSX.Element {
  return (
    <div class={styles.components}>
      <FoldsProvider message={props.message}>
        <List list={props.message.components ?? []} message={props.message} />
      </FoldsProvider>
      <Show when={failureAt(props.message.id)}>
        {(failure) => (
          <p class={styles.failure} role="alert">
            <span>
              <Icon name="warning" size={16} />
              {failure().failed}
            </span>
            <Show when={!failure().final}>
              <button type="button" onClick={() => failure().retry()}>
                {common.tryAgain}
              </button>
            </Show>
            <button type="button" onClick={() => dismiss(failure().key)}>
              {words.dismiss}
            </button>
          </p>
        )}
      </Show>
    </div>
  );
}

function List(props: { list: Kind.Component[]; message: Message }): JSX.Element {
  return <Index each={props.list}>{(one) => <One of={one()} message={props.message} />}</Index>;
}

function One(props: { of: Kind.Component; message: Message }): JSX.Element {
  const type = createMemo(() => props.of.type);
  return createMemo(() => {
    const now = type();
    // An edit can put another type here. The elements of the old type keep their last value until they are removed.
    const same = createMemo<Kind.Component>((last) => (props.of.type === now ? props.of : last), untrack(() => props.of));
    return untrack(() => shown(same, props));
  }) as unknown as JSX.Element;
}

function shown(any: Accessor<Kind.Component>, place: { message: Message }): JSX.Element {
  const as = <T extends Kind.Component>() => any() as T;
  switch (any().type) {
    case 1:
      return (
        <div class={styles.row}>
          <List list={as<Kind.Row>().components} message={place.message} />
        </div>
      );
    case 2:
      return (
        <Show
          when={offeredRole(as<Kind.Button>(), place.message)}
          fallback={
            <Show when={!hasLostRole(as<Kind.Button>(), place.message)}>
              <MessageButton button={as<Kind.Button>()} message={place.message} />
            </Show>
          }
        >
          {(role) => <RoleMenuButton button={as<Kind.Button>()} role={role()} message={place.message} />}
        </Show>
      );
    case 9:
      return (
        <div class={styles.section}>
          <div class={styles.texts}>
            <List list={as<Kind.Section>().components} message={place.message} />
          </div>
          <One of={as<Kind.Section>().accessory} message={place.message} />
        </div>
      );
    case 10:
      return <Markdown isPlain text={as<Kind.Text>().content} guildId={channels[place.message.channel_id]?.guild_id} />;
    case 11:
      return <Thumbnail item={as<Kind.Thumbnail>()} />;
    case 12:
      return <Gallery items={as<Kind.Gallery>().items} />;
    case 13:
      return <FileDisplay of={as<Kind.FileDisplay>()} />;
    case 14:
      return <hr class={styles.separator} data-spacing={as<Kind.Separator>().spacing} data-line={as<Kind.Separator>().divider} />;
    case 17:
      return <Container of={as<Kind.Container>()} message={place.message} />;
    case 24:
      return <Collapsible items={as<Kind.Collapsible>().items} content={(item) => <List list={item().components} message={place.message} />} />;
    case 25:
      return <OverflowMenu menu={as<Kind.OverflowMenu>()} message={place.message} />;
    default:
      return <MessageSelect select={as<Kind.Select>()} message={place.message} />;
  }
}

/** A box with a coloured edge. A spoiler has its full size from the start, so nothing moves when it opens. */
function Container(props: { of: Kind.Container; message: Message }): JSX.Element {
  const [opened, setOpened] = createSignal(false);
  const hidden = () => props.of.spoiler && !opened();
  const accent = () => (props.of.accent_color === null ? undefined : `#${props.of.accent_color.toString(16).padStart(6, "0")}`);
  const open = (event: MouseEvent & { currentTarget: HTMLElement }) => {
    event.currentTarget.closest("article")?.focus({ preventScroll: true });
    setOpened(true);
  };
  return (
    <div class={styles.container} data-accent={accent()} style={{ "--accent": accent() }}>
      <div class={styles.inside} inert={hidden()}>
        <List list={props.of.components} message={props.message} />
      </div>
      <Show when={hidden()}>
        <button type="button" class={styles.cover} onClick={open}>
          <Icon name="eye" />
          {words.spoiler}
        </button>
      </Show>
    </div>
  );
}
