// The composers on screen. Next to a thread there are two, and the one that had the focus last is active.
import { createSignal, onCleanup, onMount } from "solid-js";
import type { Id } from "../../../core/api/types.ts";
import { panel, place } from "../../../store/shell/place.ts";
import { narrow } from "../../../ui/media.ts";
import type { EditorModel } from "../editor/model.ts";
import { isCatchingUp } from "../../../store/notifications/catchUp.ts";

const [editors, setEditors] = createSignal<EditorModel[]>([]);

/** The thread panel that was clicked or focused more recently than the main conversation. */
const [activeThread, setActiveThread] = createSignal<Id>();

/** Return whether keys belong to the thread panel. They do even if its thread is locked or has just been deleted. */
export const isPanelActive = (): boolean => panel() === "none" && activeThread() === (place().thread ?? null);

/** Follow clicks and the focus between the two conversations, for as long as the calling component lives. */
export function trackActiveConversation(): void {
  const track = ({ target }: Event) => {
    const conversation = target instanceof Element && target.closest<HTMLElement>("main, [data-thread]");
    if (conversation) setActiveThread(conversation.dataset.thread);
  };
  for (const name of ["pointerdown", "focusin"]) {
    addEventListener(name, track, true);
    onCleanup(() => removeEventListener(name, track, true));
  }
}

/** Register a composer's editor for as long as the calling component lives. */
export function registerComposer(editor: EditorModel): void {
  onMount(() => setEditors([...editors(), editor]));
  onCleanup(() => setEditors(editors().filter((other) => other !== editor)));
}

/** Return the composer of a channel, by default the active one. */
export function activeComposer(channelId?: Id): EditorModel | undefined {
  if (!channelId && isCatchingUp()) return editors().at(-1);
  const id = channelId ?? (isPanelActive() ? place().thread : place().channel);
  return editors().find((editor) => editor.scope().channel?.id === id);
}

/** The channel whose edit box is in view. */
const [editedChannel, setEditedChannel] = createSignal<Id>();

/** Return whether an edit box takes the place of a channel's composer. A phone has room for only one of them. */
export const isReplacedByEdit = (channelId: Id): boolean => narrow() && editedChannel() === channelId;

/** Let an edit box replace the composer while it's in view, until something else asks for the composer. */
export function standInForComposer(channelId: Id, box: HTMLElement): void {
  const claim = () => setEditedChannel(channelId);
  const release = () => setEditedChannel((current) => (current === channelId ? undefined : current));
  const observer = new IntersectionObserver((entries) => (entries.at(-1)?.isIntersecting ? claim() : release()));
  box.addEventListener("focusin", claim);
  onMount(() => observer.observe(box));
  onCleanup(() => {
    observer.disconnect();
    release();
  });
}

export function focusComposer(channelId?: Id): void {
  setEditedChannel(undefined);
  activeComposer(channelId)?.textarea().focus();
}

export const canMention = (): boolean => activeComposer() !== undefined;

/** Insert a mention at the caret of the active composer. */
export function insertMention(userId: Id): void {
  const editor = activeComposer();
  if (!editor) return;
  setEditedChannel(undefined);
  const needsSpace = /\S/.test(editor.doc().text.charAt(editor.selection().from - 1));
  editor.insert(`${needsSpace ? " " : ""}<@${userId}> `);
}
