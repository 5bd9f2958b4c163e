// Files and links as compact rows. Each says who sent it and when, and leads to its message.
import { createMemo, createSignal, For, type JSX, Show } from "solid-js";
import { withCurrentUrls } from "../../../actions/messages/media/fileUrls.ts";
import type { MediaPlace } from "../../../actions/messages/media/gallery.ts";
import { sentMs } from "../../../core/api/snowflake.ts";
import type { Message } from "../../../core/api/types.ts";
import { isolate } from "../../../core/messages/markup/bidi.ts";
import { clockTime, dayOf, numericDate } from "../../../core/time/time.ts";
import { files } from "../../../i18n/files.ts";
import { gallery as text } from "../../../i18n/gallery.ts";
import { channels, may } from "../../../store/guilds/channels.ts";
import { today } from "../../../store/time/clock.ts";
import { IconButton } from "../../../ui/Button.tsx";
import { Icon, type IconName } from "../../../ui/Icon.tsx";
import { placeName } from "../../notifications/inbox/unreadChannels.ts";
import { Nothing } from "../../shell/Panel.tsx";
import { jumpTo } from "../jump.ts";
import { Link } from "../markup/Markdown.tsx";
import card from "../media/Attachments.module.css";
import { FileLink } from "../media/FileLink.tsx";
import { isVisible } from "../media/pictures.ts";
import styles from "./Gallery.module.css";
import { ListEnd } from "./ListEnd.tsx";
import { createMediaList } from "./mediaList.ts";
import { fileItems, type Item, linkItems } from "./rowItems.ts";
import { byline } from "../../../store/messages/speakers.ts";
import { isPlain } from "../../../store/e2ee/keys.ts";

export function FileRows(props: { place: MediaPlace }): JSX.Element {
  return (
    <Rows place={props.place} has="document" itemsOf={fileItems} icon="file" label={text.tabs.files} nothing={text.noFiles}>
      {(item, note) => <FileLink file={withCurrentUrls(item().file)} note={note()} />}
    </Rows>
  );
}

export function LinkRows(props: { place: MediaPlace }): JSX.Element {
  return (
    <Rows place={props.place} has="link" itemsOf={linkItems} icon="link" label={text.tabs.links} nothing={text.noLinks}>
      {(item, note) => (
        <div class={card.file} data-file>
          <Link class={card.open} url={item().url} bare={item().isBare} mayLookUp={isPlain(item().message)}>
            <span class={card.kind}>
              <Icon name="link" size={22} />
            </span>
            <span class={card.name}>
              <bdi class="cut">{item().title}</bdi>
              <span class="soft small">
                {new URL(item().url).host} · {note()}
              </span>
            </span>
          </Link>
        </div>
      )}
    </Rows>
  );
}

/** A community's list outlives the permissions of each channel in it. */
function isListed(message: Message): boolean {
  const channel = channels[message.channel_id];
  return channel !== undefined && may(channel, "READ_MESSAGE_HISTORY") && isVisible(message);
}

const shortTime = (ms: number) => (dayOf(ms) === dayOf(today()) ? clockTime(ms) : numericDate(ms));

interface RowsProps<T extends Item> {
  place: MediaPlace;
  has: string;
  itemsOf: (message: Message) => T[];
  icon: IconName;
  label: string;
  nothing: string;
  children: (item: () => T, note: () => string) => JSX.Element;
}

function Rows<T extends Item>(props: RowsProps<T>): JSX.Element {
  const list = createMediaList(props.place, [props.has], props.itemsOf);
  // Each change runs this for the whole list, and finding links means parsing.
  const cache = new WeakMap<Message, T[]>();
  const itemsOf = (message: Message) => cache.get(message) ?? cache.set(message, props.itemsOf(message)).get(message) ?? [];
  const items = createMemo(() => list.messages().flatMap((message) => (isListed(message) ? itemsOf(message) : [])));
  // Rows are matched by key, so that a change elsewhere keeps their focus and their revealed spoilers.
  const byKey = createMemo(() => new Map(items().map((item) => [item.key, item])));

  function note(message: Message): string {
    const channel = channels[message.channel_id];
    const details = `${isolate(byline(channel?.guild_id, message))} · ${shortTime(sentMs(message))}`;
    if (!channel || "channelId" in props.place) return details;
    return `${details}\n${props.place.forumId ? channel.name : placeName(channel)}`;
  }

  return (
    <div class={styles.scroller} tabindex="0" role="group" aria-label={props.label}>
      <ul class={styles.rows}>
        <For each={[...byKey().keys()]}>
          {(key) => (
            <Show when={byKey().get(key)}>
              {(item) => <Row item={item()}>{props.children(item, () => note(item().message))}</Row>}
            </Show>
          )}
        </For>
      </ul>
      <ListEnd list={list} isEmpty={!items().length}>
        <Nothing icon={props.icon}>{props.nothing}</Nothing>
      </ListEnd>
    </div>
  );
}

function Row(props: { item: Item; children: JSX.Element }): JSX.Element {
  const [isRevealed, setRevealed] = createSignal(false);
  return (
    <li>
      <Show when={props.item.isSpoiler && !isRevealed()} fallback={props.children}>
        <button type="button" class={card.file} data-file onClick={() => setRevealed(true)}>
          <span class={card.kind}>
            <Icon name="eye" size={22} />
          </span>
          {text.spoiler}
        </button>
      </Show>
      <IconButton icon="chat" size={18} label={files.jump} onClick={() => jumpTo(props.item.message)} />
    </li>
  );
}
