// The composer's picker, with tabs for GIFs, stickers and emoji.
import { For, type JSX, Match, Switch } from "solid-js";
import { prepareGifMessage } from "../../../actions/messages/gifs/library.ts";
import type { Written } from "../../../actions/messages/send.ts";
import type { Gif } from "../../../core/messages/gifs/gif.ts";
import type { Channel, Emoji, StickerItem } from "../../../core/api/types.ts";
import { gifs } from "../../../i18n/gifs.ts";
import { pickers } from "../../../i18n/pickers.ts";
import type { Box } from "../../../ui/beside.ts";
import { attempt } from "../../../ui/toast.tsx";
import { EmojiGrid } from "./EmojiPicker.tsx";
import { GifPicker } from "../gifs/GifPicker.tsx";
import { StickerPicker } from "./StickerPicker.tsx";
import styles from "./PickerPanel.module.css";
import { PickerPanel } from "./PickerPanel.tsx";
import { sawNotice } from "../../../store/community/notice.ts";

export type PickerTab = "gifs" | "stickers" | "emoji";

interface Props {
  at: Box;
  channel: Channel;
  tabs: PickerTab[];
  tab: PickerTab;
  onTab: (tab: PickerTab) => void;
  onEmoji: (emoji: Emoji) => void;
  onErase: () => void;
  onSend: (message: Written) => void;
  onSchedule: (sticker: StickerItem) => void;
  onUpload?: () => void;
  onClose: () => void;
}

const labelOf = (tab: PickerTab) => (tab === "gifs" ? gifs : pickers[tab]).label;

function moveBetweenTabs({ key, target }: KeyboardEvent): void {
  const { nextElementSibling, previousElementSibling } = target as Element;
  const next = { ArrowRight: nextElementSibling, ArrowLeft: previousElementSibling }[key];
  if (next instanceof HTMLElement) next.focus();
}

export default function ExpressionPicker(props: Props): JSX.Element {
  function sendGif(gif: Gif): void {
    const { channel, onSend } = props;
    props.onClose();
    const consent = sawNotice(channel.id);
    void attempt(async () => onSend({ ...(await prepareGifMessage(channel.id, gif)), consent }));
  }

  function upload(): void {
    props.onUpload?.();
    props.onClose();
  }

  return (
    <PickerPanel large isForText label={labelOf(props.tab)} at={props.at} onClose={props.onClose}>
      <div role="tablist" class={styles.tabs} onKeyDown={moveBetweenTabs}>
        <For each={props.tabs}>
          {(tab) => (
            <button type="button" role="tab" aria-selected={tab === props.tab} onClick={() => props.onTab(tab)}>
              {labelOf(tab)}
            </button>
          )}
        </For>
      </div>
      <div role="tabpanel" class={styles.tabPanel} aria-label={labelOf(props.tab)}>
        <Switch>
          <Match when={props.tab === "gifs"}>
            <GifPicker channel={props.channel} onChoose={sendGif} onUpload={props.onUpload && upload} />
          </Match>
          <Match when={props.tab === "stickers"}>
            <StickerPicker
              channel={props.channel}
              choose={(sticker) => props.onSend({ stickers: [sticker] })}
              plan={props.onSchedule}
              onClose={props.onClose}
            />
          </Match>
          <Match when={props.tab === "emoji"}>
            <EmojiGrid
              asked={{ guildId: props.channel.guild_id, choose: props.onEmoji, several: "text", erase: props.onErase }}
              onClose={props.onClose}
            />
          </Match>
        </Switch>
      </div>
    </PickerPanel>
  );
}
