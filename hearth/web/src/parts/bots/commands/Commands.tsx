// The commands of bots at the composer of a channel: the picker, the fields of the chosen command, and the "Apps" menu.
import { createEffect, createMemo, createSignal, type JSX, on, onCleanup, Show } from "solid-js";
import { loadCommands } from "../../../actions/bots/commands.ts";
import { afterCrowd } from "../../../actions/users/session.ts";
import { CommandType, type Entry, isNamedIn, labelOf, OptionType, restAfter, search } from "../../../core/bots/commands.ts";
import { acceptsFile } from "../../../core/bots/fileTypes.ts";
import { fieldsIn } from "../../../core/bots/commandValues.ts";
import { BUILTIN_COMMANDS, type BuiltinCommand, builtinIn } from "../../../core/messages/editor/shorthand.ts";
import type { Channel, Id } from "../../../core/api/types.ts";
import { commands as words } from "../../../i18n/commands.ts";
import { editor } from "../../../i18n/editor.ts";
import { commandDraft, commandsOf, isCurrent, outdate, placeOf, setCommandDraft, usableIn } from "../../../store/bots/commands.ts";
import { nameIn } from "../../../store/guilds/guilds.ts";
import { replyingTo } from "../../../store/messages/targets.ts";
import { session } from "../../../store/users/session.ts";
import { Flame } from "../../../ui/Icon.tsx";
import type { MenuItem } from "../../../ui/Menu.tsx";
import { attempt, say } from "../../../ui/toast.tsx";
import { isAvailable } from "../../messages/composer/builtins.ts";
import { Face } from "../../users/Face.tsx";
import { CommandForm } from "./CommandForm.tsx";
import { commandHooks, type Hooks, setCommandHooks } from "./hooks.ts";
import { List, navigation } from "./List.tsx";
import { runFromMenu } from "./run.ts";
import { backClosesSuggestions } from "../../../ui/back.ts";
import { getMessage } from "../../../actions/messages/messages.ts";
import type { PageSummaryObject } from "../../../core/api/schema.ts";
import { pages as pageWords } from "../../../i18n/pages.ts";
import { createCannedReplies, findByTitle } from "../../messages/pages/cannedReplies.ts";

/** Longest wait before changed commands load again. The wait is random, so that the members of a community do not all ask at once. */
const SPREAD_MS = 2000;

interface Props {
  channel: Channel;
  /** The text of the composer, and whether the person may write there. */
  text: string;
  writable: boolean;
  area: () => HTMLTextAreaElement | undefined;
  write: (text: string) => void;
  clear: () => void;
  /** Whether menus and command mentions use this composer. */
  active: boolean;
  onHooks: (hooks: Hooks) => void;
}

type Row = Entry | BuiltinCommand;

const isBuiltin = (row: Row | undefined) => typeof row === "string";

export default function Commands(props: Props): JSX.Element {
  const { id, guild_id: guildId } = props.channel;
  const place = createMemo(() => placeOf(props.channel));
  const known = createMemo(() => commandsOf(place()));
  const usable = createMemo(() => usableIn(props.channel, known()));
  const slash = createMemo(() => usable().filter((one) => one.command.type === CommandType.SLASH));
  const botName = (botId: Id) => nameIn(guildId, botId);
  const draft = () => (props.writable ? commandDraft(id) : undefined);

  const [failed, setFailed] = createSignal(false);
  const load = () => {
    const at = place();
    return at ? loadCommands(at).then(() => setFailed(false), () => setFailed(true)) : undefined;
  };
  createEffect(() => {
    const at = place();
    if (!at || session.connection !== "ready" || isCurrent(at)) return;
    const canWait = known() && !wanted() && !draft();
    let isDue = true;
    const timer = setTimeout(() => (canWait ? void afterCrowd(() => (isDue ? load() : undefined)) : load()), canWait ? Math.random() * SPREAD_MS : 0);
    onCleanup(() => ((isDue = false), clearTimeout(timer)));
  });

  const [dismissed, setDismissed] = createSignal(false);
  const [focused, setFocused] = createSignal(document.activeElement === props.area());
  const typed = () => props.text.slice(1);
  const listing = createMemo(() => props.text.startsWith("/") && !dismissed() && !draft() && focused());
  const pages = createCannedReplies(props.channel, listing);
  const isOffered = (name: BuiltinCommand) => (name === "reply" ? pages().length > 0 : isAvailable(name, props.channel));
  const builtin = createMemo(() => {
    const name = builtinIn(props.text);
    return name && isOffered(name) ? name : undefined;
  });
  /** The built-in command that was chosen in the list. A bot's command of the same name then doesn't replace it. */
  const [chosenBuiltin, setChosenBuiltin] = createSignal<BuiltinCommand>();
  const keepsBuiltin = () => props.text.startsWith(`/${chosenBuiltin()} `);
  const wanted = createMemo(() => listing() && place() !== undefined && !keepsBuiltin());
  const waiting = () => wanted() && !builtin() && !known() && !failed() && session.connection === "ready";
  const found = createMemo(() => (wanted() ? search(slash(), typed(), botName) : []));
  const rows = createMemo((): Row[] => {
    if (!listing()) return [];
    const builtins = BUILTIN_COMMANDS.filter((name) => name.startsWith(typed()) && isOffered(name));
    const builtinFirst = builtin() && !found().some((entry) => entry.label === typed());
    return builtinFirst ? [...builtins, ...found()] : [...found(), ...builtins];
  });
  // "/s" marks sarcasm, so Enter must not turn it into /shrug.
  const list = navigation(rows, () => (isBuiltin(rows()[0]) && (typed().length < 2 || waiting()) ? -1 : 0));
  const isPickingPage = () => listing() && builtin() === "reply" && !rows().length;
  const pageRows = createMemo(() => (isPickingPage() ? findByTitle(pages(), typed().slice("reply".length)) : []));
  const pageList = navigation(pageRows, () => 0);
  const draftText = createMemo(() => props.text);
  const insertPage = (page: PageSummaryObject) => {
    const source = draftText();
    void attempt(async () => {
      const { content } = await getMessage(page.channel_id, page.message_id);
      if (draftText() === source) props.write(content);
    });
  };
  const handlePageKey = (event: KeyboardEvent) => {
    const page = pageList.current();
    if (event.key === "Escape") setDismissed(true);
    else if (page && ["Enter", "Tab"].includes(event.key) && !event.shiftKey) insertPage(page);
    else return pageList.move(event);
    return true;
  };
  backClosesSuggestions(() => rows().length || waiting() || isPickingPage(), () => setDismissed(true));
  const ownerOf = (row: Row) => (isBuiltin(row) ? editor.builtIn : botName(row.botId));
  const hasBotRows = () => rows().some((row) => !isBuiltin(row));
  /** Only search results mix their owners. The whole list has a heading for each. */
  const marksOwners = () => hasBotRows() && Boolean(typed());
  const botOf = (row: Row) => (isBuiltin(row) ? undefined : row.botId);
  const follow = (event: FocusEvent) => event.target === props.area() && setFocused(event.type === "focusin");
  for (const name of ["focusin", "focusout"] as const) {
    addEventListener(name, follow);
    onCleanup(() => removeEventListener(name, follow));
  }
  // No event tells of changes in a DM.
  createEffect(on(wanted, (open) => open && (!guildId || failed()) && outdate(place() as Id)));

  const begin = (entry: Entry, rest = "") => setCommandDraft(id, { entry, fields: fieldsIn(entry, rest), errors: new Map() });
  const choose = (entry: Row) => {
    if (isBuiltin(entry)) {
      setChosenBuiltin(entry);
      // After an "@", the next letter opens the list of members.
      const needsMember = ["ban", "kick", "timeout"].includes(entry) && !replyingTo(id);
      return props.write(needsMember ? `/${entry} @` : `/${entry} `);
    }
    begin(entry, restAfter(entry, typed()) ?? "");
    props.clear();
  };
  createEffect(
    on([() => props.text, known], () => {
      if (!props.text.startsWith("/")) setDismissed(false);
      if (!keepsBuiltin()) setChosenBuiltin(undefined);
      // A space after the whole name chooses a command, unless several bots have it.
      const [only, other] = found();
      const rest = only && !other ? restAfter(only, typed()) : null;
      if (only && (rest === "" || (rest && only.options.length))) choose(only);
    }, { defer: true }),
  );

  const hooks: Hooks = {
    highlighted: () => list.highlighted() ?? pageList.highlighted(),
    filling: () => draft() !== undefined,
    key(event) {
      if (isPickingPage()) return handlePageKey(event);
      if (!rows().length && !waiting()) return false;
      const entry = list.current() ?? (event.key === "Tab" ? rows()[0] : undefined);
      const isComplete = entry === typed() && ["shrug", "tableflip", "unflip"].includes(typed());
      if (event.key === "Enter" && (isComplete || (!entry && !waiting()))) return false;
      // The list closes first, or it could take the focus with it.
      if (event.key === "Tab" && event.shiftKey) setFocused(false);
      if (event.key === "Escape") setDismissed(true);
      else if ((event.key === "Enter" || (event.key === "Tab" && entry)) && !event.shiftKey) entry && choose(entry);
      else if (!list.move(event)) return false;
      event.preventDefault();
      event.stopPropagation();
      return true;
    },
    refuses() {
      if (builtin() === "reply") {
        // The command isn't a message. Its list opens again instead.
        setDismissed(false);
        props.area()?.focus();
        return true;
      }
      const isTyped = (entry: Entry) => isNamedIn(entry, typed());
      const denied = props.text.startsWith("/") && !builtin() && !slash().some(isTyped) && known()?.entries.find(isTyped);
      if (denied) say(words.denied({ name: `/${labelOf(denied.command)}` }), true);
      return Boolean(denied);
    },
    takeFile(file) {
      const now = draft();
      const options = now?.entry.options.filter((one) => one.type === OptionType.ATTACHMENT) ?? [];
      const fitting = options.filter((one) => file && acceptsFile(one, file));
      const option = fitting.find((one) => !now?.fields.get(one.name)?.file) ?? fitting[0] ?? options[0];
      if (now && option && file) setCommandDraft(id, { ...now, fields: new Map(now.fields).set(option.name, { text: "", file }), errors: new Map() });
      return option !== undefined;
    },
    async open(commandId, name) {
      const { writable } = props;
      if (place()) await loadCommands(place() as Id).catch(() => {});
      const all = writable ? slash().filter((one) => one.command.id === commandId) : [];
      const entry = all.find((one) => one.name === name) ?? (all.length === 1 ? all[0] : undefined);
      if (entry) return begin(entry);
      if (!all.length) return say(failed() ? words.notLoaded : words.gone, true);
      // The mention names a command whose subcommand is still to be chosen.
      setCommandDraft(id, undefined);
      if (!props.area()?.value) props.write(`/${name} `);
      props.area()?.focus();
    },
    menu(type, targetId, onRun) {
      const entries = usable().filter((one) => one.command.type === type);
      const item = (entry: Entry, index: number): MenuItem => ({
        text: entry.label,
        sign: <Face id={entry.botId} guildId={guildId} size={20} />,
        note: botName(entry.botId),
        apart: index > 0 && entries[index - 1]?.botId !== entry.botId,
        run() {
          onRun?.();
          void runFromMenu(id, entry, targetId);
        },
      });
      return entries.length ? [{ text: words.apps, items: entries.map(item) }] : [];
    },
  };
  props.onHooks(hooks);
  createEffect(() => props.active && setCommandHooks(hooks));
  onCleanup(() => commandHooks() === hooks && setCommandHooks(undefined));

  return (
    <>
      <Show when={rows().length || waiting()}>
        <List
          label={words.list}
          of={list}
          tabindex={0}
          status={waiting() ? words.loading : undefined}
          heading={(entry, before) => hasBotRows() && !typed() && (!before || botOf(entry) !== botOf(before)) && ownerOf(entry)}
          onChoose={choose}
        >
          {(entry) => (
            <>
              <Show when={botOf(entry)} fallback={marksOwners() && <Flame size={28} />}>
                {(botId) => <Face id={botId()} guildId={guildId} size={28} />}
              </Show>
              <span class="grow" data-lines>
                <bdi class="cut">
                  <b>/{isBuiltin(entry) ? entry : entry.label}</b>
                </bdi>
                <bdi class="soft small cut">{isBuiltin(entry) ? editor.commands[entry] : entry.description}</bdi>
              </span>
              <bdi class={marksOwners() ? "soft small cut" : "unseen"} data-owner>
                {ownerOf(entry)}
              </bdi>
            </>
          )}
        </List>
      </Show>
      <Show when={isPickingPage()}>
        <List label={pageWords.reply.list} of={pageList} tabindex={0} status={pageRows().length ? undefined : pageWords.reply.none} onChoose={insertPage}>
          {(page) => (
            <span class="grow" data-lines>
              <bdi class="cut">
                <b>{page.title}</b>
              </bdi>
              <bdi class="soft small cut">#{page.channel_name}</bdi>
            </span>
          )}
        </List>
      </Show>
      <Show when={draft()?.entry} keyed>
        {(entry) => <CommandForm channel={props.channel} entry={entry} usable={slash()} onClose={() => props.area()?.focus()} />}
      </Show>
    </>
  );
}
