// The composer of a channel: it writes, replies, attaches files, and says why a person can't post.
import { batch, createEffect, createSignal, type JSX, lazy, on, Show, Suspense } from "solid-js";
import type { Planned } from "../../actions/scheduled.ts";
import * as actions from "../../actions/messages.ts";
import { send, type Written } from "../../actions/send.ts";
import { attach, MOST_FILES } from "../../actions/uploads.ts";
import { emojiTag } from "../../core/emoji/names.ts";
import { compare } from "../../core/snowflake.ts";
import { type Channel, ChannelType, type Emoji, type Id, type Message } from "../../core/types.ts";
import { composer } from "../../i18n/composer.ts";
import { messages as words } from "../../i18n/messages.ts";
import { carried } from "../../store/carried.ts";
import { channels, hasMessageAccess, isPrivate, may, signedName, stickerGuilds } from "../../store/channels.ts";
import { hasStickerPacks } from "../../store/guilds.ts";
import { messages, stretches } from "../../store/messages.ts";
import { draft, draftOf } from "../../store/outbox.ts";
import { editing, replyingTo, setEditing, setReplyingTo } from "../../store/place.ts";
import { myId } from "../../store/session.ts";
import { whenSettled } from "../../store/settled.ts";
import { uploadsIn } from "../../store/uploads.ts";
import { type Box, boxOf } from "../../ui/beside.ts";
import { IconButton } from "../../ui/Button.tsx";
import { narrow, touch } from "../../ui/media.ts";
import { longPress } from "../../ui/press.ts";
import { say } from "../../ui/toast.tsx";
import { commandHooks } from "../commands/hooks.ts";
import { openDialog } from "../dialogs.ts";
import { isEditable } from "../messageMenu.ts";
import { openPicker } from "../EmojiPickerHost.tsx";
import { Closed } from "./Closed.tsx";
import { completion, Suggestions } from "./Suggestions.tsx";
import styles from "./Composer.module.css";
import { DropFiles } from "./DropFiles.tsx";
import { formatKey, pasteLink } from "./formatKeys.ts";
import { pastedFiles } from "./pasted.ts";
import { Replying } from "./Replying.tsx";
import { SlowMode } from "./SlowMode.tsx";
import { typeAnywhere } from "./typeAnywhere.ts";
import { Typing } from "./Typing.tsx";

const loadCommands = () => import("../commands/Commands.tsx");
const Commands = lazy(loadCommands);
const Recorder = lazy(() => import("./Recorder.tsx"));
const loadScheduledLine = () => import("./ScheduledLine.tsx");
const ScheduledLine = lazy(loadScheduledLine);
const SendLater = lazy(() => import("../dialogs/SendLater.tsx"));
const StickerPicker = lazy(() => import("../StickerPicker.tsx"));
const UploadTray = lazy(() => import("./UploadTray.tsx"));

/** Maximum characters per message, as the server counts them: an emoji of one code point is one. */
const LONGEST = 2000;
/** The number of characters that are left is shown from here on. */
const NEARLY = 200;
const TYPING_EVERY_MS = 8000;

/** Return whether the text has little room beside the buttons. */
const small = () => narrow() && touch();

/** The reply and the edit that are open in a channel. */
interface Open {
  id: Id;
  reply: Message | null;
  ping: boolean;
  editing: Id | null;
}

/** Whether the line about scheduled messages and the commands of bots have been loaded. */
const [lineLoaded, setLineLoaded] = createSignal(false);
const [commandsLoaded, setCommandsLoaded] = createSignal(false);

export function Composer(props: { channel: Channel; name: string }): JSX.Element {
  const id = props.channel.id;
  const [text, setText] = createSignal(draftOf(id));
  const before = carried("composer", (): Open => ({ id, reply: replyingTo(), ping: ping(), editing: editing() }));
  const [ping, setPing] = createSignal(before?.ping ?? true);
  if (before?.id === id) {
    setReplyingTo(before.reply);
    setEditing(before.editing);
  }
  const [recording, setRecording] = createSignal(false);
  const [planned, setPlanned] = createSignal<Planned | null>(null);
  const [stickersAt, setStickersAt] = createSignal<Box | null>(null);
  let area!: HTMLTextAreaElement;
  let picker!: HTMLInputElement;
  let typed = 0;
  const guildId = () => props.channel.guild_id;
  const label = () => {
    if (props.channel.type === ChannelType.GROUP_DM) return props.name;
    return isPrivate(props.channel) ? `@${props.name}` : signedName(props.channel);
  };
  const can = () => hasMessageAccess(channels[id]) && may(channels[id], "SEND_MESSAGES");
  const canAttach = () => can() && may(channels[id], "ATTACH_FILES");
  const canSpeak = () => canAttach() && may(channels[id], "SEND_VOICE_MESSAGES") && !ready();
  const ready = () => text().trim() !== "" || uploadsIn(id).length > 0;
  const left = () => LONGEST - [...text()].length;

  const add = (files: File[]) => {
    if (commandHooks()?.takeFile(files[0])) return;
    if (!canAttach()) return say(composer.files.notAllowed, true);
    const over = attach(id, files);
    if (over) say(composer.files.tooMany({ count: over, most: MOST_FILES }), true);
    area?.focus();
  };
  // One step, because the name of a command empties the text again.
  const write = (next: string) =>
    batch(() => {
      setText(next);
      draft(id, next);
    });
  const insert = (what: string, from: number, to: number) => {
    write(text().slice(0, from) + what + text().slice(to));
    area.focus();
    area.setSelectionRange(from + what.length, from + what.length);
  };
  const names = completion(() => props.channel, () => area, insert);
  typeAnywhere(() => area);
  whenSettled(() => loadScheduledLine().then(() => setLineLoaded(true)));
  whenSettled(() => loadCommands().then(() => setCommandsLoaded(true)));

  createEffect(on(() => draftOf(id), (kept) => kept !== text() && setText(kept), { defer: true }));
  createEffect(on(replyingTo, () => setPing(true), { defer: true }));
  createEffect(() => {
    text();
    // Browsers without field-sizing.
    if (area && !CSS.supports("field-sizing", "content")) {
      area.style.height = "auto";
      area.style.height = `${area.scrollHeight}px`;
    }
  });

  const input = () => {
    write(area.value);
    names.look();
    const now = Date.now();
    if (area.value.trim() && now - typed > TYPING_EVERY_MS) {
      typed = now;
      void actions.type(id);
    }
  };
  const dispatch = (written: Written, attached = false) => {
    const to = replyingTo();
    send(id, { ...written, ...(to ? { replyTo: to.id, ping: ping() } : {}) }, attached);
    setReplyingTo(null);
  };
  const submit = () => {
    if (!ready() || commandHooks()?.refuses()) return;
    if (left() < 0) return say(composer.tooLong({ count: LONGEST - left(), limit: LONGEST }), true);
    dispatch({ content: text().trim() }, true);
    write("");
    names.close();
    typed = 0;
  };
  const plan = (written: Pick<Planned, "content" | "stickers" | "attached">) =>
    setPlanned({ ...written, channelId: id, replyTo: replyingTo()?.id, ping: ping() });
  const planText = () => {
    if (left() < 0) return say(composer.tooLong({ count: LONGEST - left(), limit: LONGEST }), true);
    plan({ content: text().trim(), attached: true });
  };
  // Small screens have no room for the clock.
  const held = longPress(() => ready() && planText());
  // The person may have closed the dialog and gone on writing, also in another channel.
  const sentLater = (message: Planned) => {
    if (replyingTo()?.id === message.replyTo) setReplyingTo(null);
    if (message.attached && draftOf(id).trim() === message.content) write("");
  };
  const editLast = () => {
    const mine = (one: string) => {
      const message = messages[one];
      return message?.author.id === myId() && [0, 19].includes(message.type) && isEditable(message);
    };
    const last = [...(stretches[id]?.ids ?? [])].sort(compare).findLast(mine);
    if (last) setEditing(last);
  };
  const keys = (event: KeyboardEvent) => {
    if (event.isComposing || commandHooks()?.key(event) || names.key(event)) return;
    // On phones, Enter starts a new line.
    if (event.key === "Enter" && !event.shiftKey && !matchMedia("(pointer: coarse)").matches) {
      event.preventDefault();
      submit();
    } else if (formatKey(event, area)) {
      return;
    } else if (event.key === "ArrowUp" && !text()) {
      event.preventDefault();
      editLast();
    } else if (event.key === "Escape" && replyingTo()) {
      event.stopPropagation();
      setReplyingTo(null);
    }
  };

  return (
    <div class={styles.composer}>
      <Replying guildId={guildId()} ping={ping()} onPing={setPing} />
      <Suggestions from={names} guildId={guildId()} />
      <Show when={commandsLoaded()}>
        <Suspense>
          <Commands channel={props.channel} text={text()} writable={can()} area={() => area} write={write} />
        </Suspense>
      </Show>
      <Show when={can()} fallback={<Closed channel={props.channel} label={label()} text={text()} />}>
        <Show when={uploadsIn(id).length}>
          <Suspense>
            <UploadTray channelId={id} />
          </Suspense>
        </Show>
        <Show when={recording()}>
          <Suspense>
            <Recorder
              channelId={id}
              onSend={(file) => dispatch({ files: [file] })}
              onClose={() => {
                setRecording(false);
                area?.focus();
              }}
            />
          </Suspense>
        </Show>
        <div class={styles.box} hidden={recording() || commandHooks()?.filling()}>
          <Show when={canAttach()}>
            <input
              ref={picker}
              class="unseen"
              type="file"
              multiple
              tabindex="-1"
              aria-label={composer.filesToAttach}
              onChange={() => {
                if (picker.files?.length) add([...picker.files]);
                picker.value = "";
              }}
            />
            <IconButton icon="plus" label={composer.attach} tip="above" onClick={() => picker.click()} />
          </Show>
          <textarea
            ref={area}
            data-composer
            dir="auto"
            rows="1"
            value={text()}
            placeholder={small() ? composer.short : composer.placeholder({ channel: label() })}
            aria-label={composer.placeholder({ channel: label() })}
            autocomplete="off"
            aria-autocomplete="list"
            aria-controls={names.choices().length || commandHooks()?.highlighted() ? "choices" : undefined}
            aria-activedescendant={names.choices().length ? `choice${names.chosen()}` : commandHooks()?.highlighted()}
            onInput={input}
            onKeyDown={keys}
            onBlur={names.close}
            onPaste={(event) => {
              const files = pastedFiles(event.clipboardData);
              if (!files.length) return pasteLink(event, area);
              event.preventDefault();
              add(files);
            }}
          />
          <Show when={left() < NEARLY}>
            <span class={styles.left} data-over={left() < 0 || undefined}>
              {left()}
            </span>
          </Show>
          <IconButton
            icon="smile"
            label={composer.emoji}
            tip="above"
            onClick={(event) =>
              openPicker(event.currentTarget, guildId(), (one: Emoji) =>
                insert(one.id ? emojiTag(one) : (one.name ?? ""), area.selectionStart, area.selectionEnd),
              )
            }
          />
          <Show when={(hasStickerPacks() || stickerGuilds(props.channel).length) && !(small() && text())}>
            <IconButton icon="sticker" label={composer.stickers} tip="above" onClick={(event) => setStickersAt(boxOf(event.currentTarget))} />
          </Show>
          <Show when={!ready() && !small() && may(channels[id], "SEND_POLLS")}>
            <IconButton icon="poll" label={words.createPoll} tip="above" onClick={() => openDialog({ kind: "poll", channelId: id })} />
          </Show>
          <Show when={ready()}>
            <IconButton icon="clock" label={composer.later} tip="above" class={styles.clock} onClick={planText} />
          </Show>
          <Show when={canSpeak()} fallback={<IconButton icon="send" label={composer.send} tip="above" class={styles.send} disabled={!ready()} onClick={submit} onPointerDown={held} onContextMenu={(event) => event.preventDefault()} />}>
            <IconButton icon="mic" label={composer.record} tip="above" onClick={() => setRecording(true)} />
          </Show>
        </div>
      </Show>
      <Show when={stickersAt()}>
        {(spot) => (
          <Suspense>
            <StickerPicker at={spot()} channel={props.channel} choose={(sticker) => dispatch({ stickers: [sticker] })} plan={(sticker) => plan({ content: "", stickers: [sticker] })} onClose={() => setStickersAt(null)} />
          </Suspense>
        )}
      </Show>
      <Show when={planned()}>
        {(message) => (
          <Suspense>
            <SendLater message={message()} onDone={sentLater} onClose={() => setPlanned(null)} />
          </Suspense>
        )}
      </Show>
      <div class={styles.under}>
        <Typing channelId={id} guildId={guildId()} />
        <Show when={lineLoaded()}>
          <Suspense>
            <ScheduledLine channelId={id} />
          </Suspense>
        </Show>
        <SlowMode channelId={id} />
      </div>
      <DropFiles channel={label()} onFiles={(files) => add([...files])} />
    </div>
  );
}
