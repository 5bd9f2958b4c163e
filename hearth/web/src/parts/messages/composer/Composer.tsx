// The composer of a channel: it writes, replies, attaches files, and says why a person can't post.
import { batch, createComputed, createMemo, createSignal, type JSX, onCleanup, Show, Suspense } from "solid-js";
import { lazy } from "../../../ui/loading/lazy.ts";
import type { Planned } from "../../../actions/messages/scheduled.ts";
import * as actions from "../../../actions/messages/messages.ts";
import { send, type Written } from "../../../actions/messages/send.ts";
import {
  type ActionIntent,
  parseAction,
  parseMessage,
  rollIn,
  scheduledContent,
} from "../../../core/messages/editor/shorthand.ts";
import { emojiTag } from "../../../core/messages/emoji/names.ts";
import { FIXED, pressed } from "../../../core/shell/keys.ts";
import { type Channel, ChannelType, type Id } from "../../../core/api/types.ts";
import { serverNow } from "../../../core/time/serverClock.ts";
import { composer } from "../../../i18n/composer.ts";
import { editor as labels } from "../../../i18n/editor.ts";
import { gifs } from "../../../i18n/gifs.ts";
import { messages as words } from "../../../i18n/messages.ts";
import { isCatchingUp } from "../../../store/notifications/catchUp.ts";
import { carried } from "../../../store/shell/carried.ts";
import { channels, hasMessageAccess, isPrivate, may, signedName, stickerGuilds } from "../../../store/guilds/channels.ts";
import { editing, replyingTo, replyPings, type ReplyTarget, setEditing, setReplyingTo } from "../../../store/messages/targets.ts";
import { hasStickerPacks } from "../../../store/guilds/guilds.ts";
import { messages, stretches } from "../../../store/messages/messages.ts";
import { draft, draftConsent, draftOf } from "../../../store/messages/outbox.ts";
import { endSelection, isSelecting } from "../../../store/messages/selection.ts";
import { place } from "../../../store/shell/place.ts";
import { emoticons } from "../../../store/shell/prefs.ts";
import { painted, whenSettled } from "../../../store/shell/settled.ts";
import { uploadsIn } from "../../../store/messages/uploads.ts";
import { type Box, boxOf } from "../../../ui/beside.ts";
import { IconButton } from "../../../ui/Button.tsx";
import { narrow, touch } from "../../../ui/media.ts";
import { below, Menu, type MenuItem, type Spot } from "../../../ui/Menu.tsx";
import { longPress } from "../../../ui/press.ts";
import { keepFocus } from "../../../ui/text/keepFocus.ts";
import { attempt, say } from "../../../ui/toast.tsx";
import type { Hooks } from "../../bots/commands/hooks.ts";
import { openDialog } from "../../shell/dialogs.ts";
import { lazyForm } from "../../shell/lazyForm.ts";
import { attachFiles, attachPaste, canAttachMore, textFile } from "../editor/attachments.ts";
import { Editor } from "../editor/Editor.tsx";
import { withNames } from "../editor/labels.ts";
import type { EditorModel } from "../editor/model.ts";
import type { PickerTab } from "../pickers/ExpressionPicker.tsx";
import { onShortcut } from "../pickers/shortcut.ts";
import { isPanelActive, isReplacedByEdit, registerComposer } from "./active.ts";
import { lastEditable } from "./builtins.ts";
import { createCramped } from "./cramped.ts";
import { watchReadOnlyDm } from "./readOnlyDm.ts";
import { runAction } from "./runAction.ts";
import { isLeaving } from "../undo.ts";
import styles from "./Composer.module.css";
import { DropFiles } from "./DropFiles.tsx";
import { typeAnywhere } from "./typeAnywhere.ts";
import { Typing } from "./Typing.tsx";
import { maxMessageLength } from "../../../store/shell/serverConfig.ts";
import { PublicNotice } from "../../community/archive/PublicNotice.tsx";
import { chooseFiles, photoItems } from "./fileChooser.ts";
import { voiceDrafts } from "../../../store/messages/voiceDrafts.ts";
import { Closed } from "./Closed.tsx";
import { Replying } from "./Replying.tsx";
import { SlowMode } from "./SlowMode.tsx";
import { UploadTray } from "./UploadTray.tsx";
import { isGuestPage } from "../../../core/shell/storage.ts";
import { requirePrefixes } from "../../../actions/messages/characterList.ts";
import { hasCharacters, isListCurrent, speechIn } from "../../../store/messages/characters.ts";
import { SpeakerButton, SpeakerLine } from "../characters/lazySpeaker.ts";
import { e2ee } from "../../../i18n/e2ee.ts";
import { hasCurrentKey, hasQuestions } from "../../../store/e2ee/conversations.ts";
import { isEncrypted } from "../../../store/e2ee/keys.ts";
import { sealed } from "../../../i18n/sealed.ts";

const loadCommands = () => import("../../bots/commands/Commands.tsx");
const Commands = lazy(loadCommands);
const SendingChecks = lazy(() => import("../../e2ee/Questions.tsx"));
const Recorder = lazy(() => import("./Recorder.tsx"));
const loadScheduledLine = () => import("./ScheduledLine.tsx");
const ScheduledLine = lazy(loadScheduledLine);
const SendLater = lazy(() => import("../scheduled/SendLater.tsx"));
const RollDialog = lazyForm(() => import("../dice/RollDialog.tsx"));
/** The message box stays until the bar can take its place. */
const [selectionBarLoaded, setSelectionBarLoaded] = createSignal(false);
const SelectionBar = lazy(async () => {
  const module = await import("../selection/SelectionBar.tsx");
  setSelectionBarLoaded(true);
  return module;
});
const loadWarmUp = () => import("../pickers/warmUp.tsx");
const ExpressionPicker = lazy(() => import("../pickers/ExpressionPicker.tsx"));

/** The number of characters that are left is shown from here on. */
const NEARLY = 200;
const TYPING_EVERY_MS = 8000;

/** Return whether the text has little room beside the buttons. */
const small = () => narrow() && touch();

/** The reply and the edit that are open in a channel. */
interface Open {
  id: Id;
  reply: ReplyTarget | null;
  ping: boolean;
  editing: Id | null;
}

/** Whether the line about scheduled messages and the commands of bots have been loaded. */
const [lineLoaded, setLineLoaded] = createSignal(false);
const [commandsLoaded, setCommandsLoaded] = createSignal(false);

export function Composer(props: { channel: Channel; name: string }): JSX.Element {
  const id = props.channel.id;
  const text = () => draftOf(id);
  const inPanel = place().thread === id && !isCatchingUp();
  const before = carried(inPanel ? "threadComposer" : "composer", (): Open => ({ id, reply: replyingTo(id), ping: ping(), editing: editing(id) }));
  const ping = () => replyPings(id);
  if (before?.id === id) {
    setReplyingTo(id, before.reply, before.ping);
    setEditing(id, before.editing);
  }
  const [recording, setRecording] = createSignal(false);
  createComputed(() => voiceDrafts[id] && setRecording(true));
  const [planned, setPlanned] = createSignal<Planned | null>(null);
  // The dialog for dice outlasts the prefix that named its speaker.
  const [roller, setRoller] = createSignal<Pick<Written, "character">>();
  const [pickerAt, setPickerAt] = createSignal<Box | null>(null);
  const [pickerTab, setPickerTab] = createSignal<PickerTab>("emoji");
  const [menuAt, setMenuAt] = createSignal<Spot>();
  const [photoMenuAt, setPhotoMenuAt] = createSignal<Spot>();
  const [commandHooks, setCommandHooks] = createSignal<Hooks>();
  let editor: EditorModel | undefined;
  const area = () => editor?.textarea();
  let box!: HTMLDivElement;
  let picker!: HTMLInputElement;
  let typed = 0;
  const guildId = () => props.channel.guild_id;
  const label = () => {
    if (props.channel.type === ChannelType.GROUP_DM) return props.name;
    return isPrivate(props.channel) ? `@${props.name}` : signedName(props.channel);
  };
  watchReadOnlyDm(props.channel);
  const encrypted = createMemo(() => isEncrypted(id));
  const lacksKey = () => encrypted() && !hasCurrentKey();
  const can = createMemo(() => hasMessageAccess(channels[id]) && may(channels[id], "SEND_MESSAGES") && !lacksKey());
  const placeholder = () => {
    if (small() || inPanel) return encrypted() ? e2ee.shortPlaceholder : composer.short;
    return (encrypted() ? e2ee : composer).placeholder({ channel: label() });
  };
  const canAttach = createMemo(() => can() && may(channels[id], "ATTACH_FILES"));
  const canSpeak = () => canAttach() && may(channels[id], "SEND_VOICE_MESSAGES") && !ready();
  const ready = () => text().trim() !== "" || uploadsIn(id).length > 0;
  const canPlan = () => ready() && !isGuestPage;
  const speech = createMemo(() => speechIn(id));
  const parsed = createMemo(() => parseMessage(speech().text, emoticons()));
  const left = () => maxMessageLength() - [...parsed().content].length;
  const reply = () => replyingTo(id) ?? undefined;
  const [isCramped, measure] = createCramped();
  const isStacked = () => isCramped() && text() !== "";
  const isActive = () => isPanelActive() === inPanel;

  const canSendGifs = createMemo(() => !encrypted() && (canAttach() || may(channels[id], "EMBED_LINKS")));
  const hasStickers = createMemo(() => hasStickerPacks() || stickerGuilds(props.channel).length > 0);
  const pickerTabs = () => (["emoji", canSendGifs() && "gifs", hasStickers() && "stickers"] as const).filter((tab) => tab !== false);
  const pick = (tab: PickerTab, anchor: Element) => {
    setPickerTab(tab);
    setPickerAt(boxOf(anchor));
  };
  const togglePicker = (tab: PickerTab) => {
    if (!isActive() || !can() || !pickerTabs().includes(tab)) return false;
    if (!pickerAt()) pick(tab, box);
    else if (pickerTab() === tab) setPickerAt(null);
    else setPickerTab(tab);
    return true;
  };
  onShortcut(FIXED.gifs, () => togglePicker("gifs"));
  onShortcut(FIXED.emoji, () => togglePicker("emoji"));
  onShortcut(FIXED.stickers, () => togglePicker("stickers"));
  onShortcut(FIXED.upload, () => {
    if (!isActive() || !canAttach()) return false;
    chooseFiles(picker);
    return true;
  });

  const add = (files: File[]) => {
    if (commandHooks()?.takeFile(files[0])) return;
    if (!can()) return say(composer.files.notAllowed, true);
    attachFiles(props.channel, files);
    area()?.focus();
  };
  // One step, because the name of a command empties the text again.
  const write = (next: string) => batch(() => draft(id, next));
  onCleanup(() => endSelection(id));
  typeAnywhere(() => (isActive() ? area() : undefined));
  if (!lineLoaded() && !isGuestPage) whenSettled(() => loadScheduledLine().then(() => setLineLoaded(true)));
  whenSettled(() => Promise.all([ExpressionPicker.preload(), loadWarmUp().then(({ warmUpPicker }) => warmUpPicker())]));
  if (!commandsLoaded() && !isGuestPage) whenSettled(() => loadCommands().then(() => setCommandsLoaded(true)));

  const input = (value: string) => {
    write(value);
    const now = serverNow();
    if (value.trim() && now - typed > TYPING_EVERY_MS) {
      typed = now;
      void actions.type(id);
    }
  };
  const dispatch = (written: Written, attached = false) => {
    const to = reply();
    send(id, { character: speech().character, ...written, ...(to ? { replyTo: to.id, ping: ping() } : {}) }, attached);
    if (to) setReplyingTo(id, null);
  };
  /** Return whether the message can be sent, and tell the user if it is too long. */
  const validate = () => {
    if (left() < 0) say(composer.tooLong({ count: maxMessageLength() - left(), limit: maxMessageLength() }), true);
    return left() >= 0 && (parsed().content !== "" || uploadsIn(id).length > 0);
  };
  const run = async (action: ActionIntent) => {
    const [source, to, consent] = [text(), reply(), draftConsent(id)];
    let isTaken = false;
    const takeText = () => {
      isTaken = text() === source;
      if (isTaken) write("");
      return isTaken;
    };
    const succeeded = await attempt(() => runAction(action, props.channel, consent, takeText, to));
    if (!isTaken) return;
    if (!succeeded) write([source, text()].filter(Boolean).join("\n"));
    else if (to && to === reply()) setReplyingTo(id, null);
  };
  const typedAction = () => parseAction(text()) ?? parseAction(speech().text);
  const submit = () => {
    if (!ready() || commandHooks()?.refuses()) return;
    const action = typedAction();
    if (action) return void run(action);
    if (!validate()) return;
    if (hasQuestions(id)) return say(sealed.doubt, true);
    if (encrypted() && rollIn(parsed().content) !== undefined) return say(labels.errors.unavailable({ command: "roll" }), true);
    if (rollIn(parsed().content) === "") setRoller({ character: speech().character });
    else dispatch({ ...parsed(), unmatched: isListCurrent() || speech().byPrefix || encrypted() ? undefined : text() }, true);
    write("");
    typed = 0;
  };
  const plan = (written: Pick<Planned, "content" | "stickers" | "attached">) =>
    setPlanned({ ...written, channelId: id, character: speech().character, replyTo: reply()?.id, ping: ping() });
  const scheduledText = () => scheduledContent(speech().text, emoticons());
  const planText = async () => {
    if (!(await attempt(requirePrefixes))) return;
    if (typedAction() || rollIn(parsed().content) !== undefined) say(labels.errors.notSchedulable, true);
    else if (validate()) plan({ content: scheduledText(), attached: true });
  };
  // Small screens have no room for the clock.
  const held = longPress(() => canPlan() && planText());
  // The person may have closed the dialog and gone on writing, also in another channel.
  const sentLater = (message: Planned) => {
    if (replyingTo(id)?.id === message.replyTo) setReplyingTo(id, null);
    if (message.attached && scheduledText() === message.content) write("");
  };
  const editLast = () => {
    const ids = stretches[id]?.ids.filter((messageId) => !isLeaving(messageId)) ?? [];
    const last = lastEditable(ids.flatMap((messageId) => messages[messageId] ?? []));
    if (last) setEditing(id, last.id);
  };
  const keys = (event: KeyboardEvent) => {
    if (commandHooks()?.key(event)) return true;
    if (pressed(event) === FIXED.last && !text()) editLast();
    else if (event.key === "Escape" && reply()) setReplyingTo(id, null);
    else return false;
    return true;
  };
  const textToFile = () => {
    add([textFile(withNames(text(), guildId()))]);
    editor?.insert("", { from: 0, to: editor.doc().text.length });
  };
  const menuItems = () => {
    const items: MenuItem[] = [];
    if (canAttach()) items.push({ text: labels.upload, icon: "clip", run: () => chooseFiles(picker) });
    if (left() < 0 && canAttachMore(props.channel)) items.push({ text: labels.textAsFile, icon: "note", run: textToFile });
    if (may(channels[id], "SEND_POLLS") && !encrypted()) {
      items.push({ text: words.createPoll, icon: "poll", run: () => openDialog({ kind: "poll", channelId: id }) });
    }
    if (!encrypted()) items.push({ text: labels.rollDice, icon: "dice", run: () => setRoller({ character: speech().character }) });
    if (canPlan() && narrow()) items.push({ text: composer.later, icon: "clock", run: planText });
    return items;
  };

  return (
    <div
      class={styles.composer}
      data-replaced={isReplacedByEdit(id) || undefined}
      data-selecting={(isSelecting(id) && selectionBarLoaded()) || undefined}
      onMouseDown={keepFocus}
    >
      <Show when={isSelecting(id)}>
        <Suspense>
          <SelectionBar channelId={id} />
        </Suspense>
      </Show>
      <PublicNotice channel={props.channel} />
      <Show when={encrypted() && painted()}>
        <Suspense>
          <SendingChecks channelId={id} canSend={can()} />
        </Suspense>
      </Show>
      <Show when={reply()}>
        <Replying guildId={guildId()} channelId={id} />
      </Show>
      <Show when={commandsLoaded()}>
        <Suspense>
          <Commands
            channel={props.channel}
            text={text()}
            writable={can()}
            active={isActive()}
            area={area}
            write={(next) => editor?.insert(next, { from: 0, to: editor.doc().text.length })}
            clear={() => write("")}
            onHooks={setCommandHooks}
          />
        </Suspense>
      </Show>
      <Show when={can()} fallback={!lacksKey() && <Closed channel={props.channel} label={label()} text={text()} />}>
        <Show when={speech().character}>
          <Suspense>
            <SpeakerLine channelId={id} speech={speech()} />
          </Suspense>
        </Show>
        <Show when={uploadsIn(id).length}>
          <UploadTray channelId={id} />
        </Show>
        <Show when={recording()}>
          <Suspense>
            <Recorder
              channelId={id}
              onSend={(written) => send(id, { ...written, character: speech().character })}
              onClose={() => {
                setRecording(false);
                area()?.focus();
              }}
            />
          </Suspense>
        </Show>
        <div ref={box} class={styles.box} data-stacked={isStacked() || undefined} hidden={recording() || commandHooks()?.filling() || isReplacedByEdit(id)}>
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
          </Show>
          <IconButton
            icon="plus"
            label={labels.add}
            tip="above"
            aria-haspopup="menu"
            onClick={(event) => setMenuAt(below(event.currentTarget))}
          />
          <Show when={hasCharacters() && !encrypted()}>
            <Suspense>
              <SpeakerButton channelId={id} speech={speech()} />
            </Suspense>
          </Show>
          <Editor
            ref={(model) => {
              editor = model;
              registerComposer(model);
            }}
            frameless
            stacked={isStacked()}
            allowSilent
            channel={props.channel}
            value={text()}
            emojiLabel={composer.emoji}
            attributes={{
              "data-composer": "",
              placeholder: placeholder(),
              "aria-label": composer.placeholder({ channel: label() }),
              "aria-controls": commandHooks()?.highlighted() && "choices",
              "aria-activedescendant": commandHooks()?.highlighted(),
            }}
            onPickEmoji={(button) => pick("emoji", button)}
            onChange={input}
            onSubmit={submit}
            onKey={keys}
            onPaste={(event) => attachPaste(event, props.channel)}
          />
          <Show when={left() < NEARLY}>
            <span class={styles.left} data-over={left() < 0 || undefined}>
              {left()}
            </span>
          </Show>
          {/* A phone has GIFs and stickers only as tabs of the emoji picker. */}
          <Show when={canSendGifs() && !small()}>
            <IconButton icon="gif" label={gifs.label} tip="above" aria-keyshortcuts="Control+G" onClick={(event) => pick("gifs", event.currentTarget)} />
          </Show>
          <Show when={canAttach() && touch()}>
            <IconButton icon="photoCamera" label={labels.addPhoto} tip="above" aria-haspopup="menu" onClick={(event) => setPhotoMenuAt(below(event.currentTarget))} />
          </Show>
          <Show when={hasStickers() && !small()}>
            <IconButton icon="sticker" label={composer.stickers} tip="above" onClick={(event) => pick("stickers", event.currentTarget)} />
          </Show>
          <Show when={canPlan()}>
            <IconButton icon="clock" label={composer.later} tip="above" class={styles.clock} onClick={planText} />
          </Show>
          <Show when={canSpeak()} fallback={<IconButton icon="send" label={composer.send} tip="above" class={styles.send} data-keeps-picker disabled={!ready()} onClick={submit} onPointerDown={held} onContextMenu={(event) => event.preventDefault()} />}>
            <IconButton icon="mic" label={composer.record} tip="above" onClick={() => setRecording(true)} />
          </Show>
        </div>
      </Show>
      <Show when={menuAt()}>
        {(at) => <Menu label={labels.add} at={at()} items={menuItems()} onClose={() => setMenuAt(undefined)} />}
      </Show>
      <Show when={photoMenuAt()}>
        {(at) => <Menu label={labels.addPhoto} at={at()} items={photoItems(() => picker)} onClose={() => setPhotoMenuAt(undefined)} />}
      </Show>
      <Show when={can() && pickerAt()} keyed>
        {(spot) => (
          <Suspense>
            <ExpressionPicker
              at={spot}
              channel={props.channel}
              tabs={pickerTabs()}
              tab={pickerTab()}
              onTab={setPickerTab}
              onEmoji={(emoji) => editor?.insert(emoji.id ? emojiTag(emoji) : (emoji.name ?? ""))}
              onErase={() => editor?.erase()}
              onSend={dispatch}
              onSchedule={(sticker) => plan({ content: "", stickers: [sticker] })}
              onUpload={canAttach() ? () => chooseFiles(picker) : undefined}
              onClose={() => setPickerAt(null)}
            />
          </Suspense>
        )}
      </Show>
      <Show when={can() && roller()}>
        <Suspense>
          <RollDialog onSend={(written) => dispatch({ ...written, ...roller() })} onClose={() => setRoller(undefined)} />
        </Suspense>
      </Show>
      <Show when={planned()}>
        {(message) => (
          <Suspense>
            <SendLater message={message()} onDone={sentLater} onClose={() => setPlanned(null)} />
          </Suspense>
        )}
      </Show>
      <div ref={measure} class={styles.under}>
        <Typing channelId={id} guildId={guildId()} />
        <Show when={lineLoaded()}>
          <Suspense>
            <ScheduledLine channelId={id} />
          </Suspense>
        </Show>
        <Show when={props.channel.rate_limit_per_user}>
          <SlowMode channelId={id} />
        </Show>
      </div>
      <DropFiles channel={label()} inPanel={inPanel} onFiles={(files) => add([...files])} />
    </div>
  );
}
