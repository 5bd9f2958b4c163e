// The fields of a command, in place of the composer.
import { createEffect, createMemo, createSignal, For, type JSX, on, onCleanup, onMount, Show, untrack } from "solid-js";
import { findMembers } from "../../../actions/guilds/members.ts";
import { type Entry, labelOf, type Option } from "../../../core/bots/commands.ts";
import { collect, type Fields, type Filled, isClosed, isProblem, type Problem, read, spread } from "../../../core/bots/commandValues.ts";
import type { Channel } from "../../../core/api/types.ts";
import { commands as words } from "../../../i18n/commands.ts";
import { type CommandDraft, commandDraft, setCommandDraft } from "../../../store/bots/commands.ts";
import { guilds, nameIn } from "../../../store/guilds/guilds.ts";
import { Button, IconButton } from "../../../ui/Button.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import { Face } from "../../users/Face.tsx";
import styles from "./Commands.module.css";
import { commandHooks } from "./hooks.ts";
import { List, LIST_ID, navigation } from "./List.tsx";
import { exactly, namesPeople, type Offer, offersFor, suggestions } from "./offers.ts";
import { OptionField } from "./OptionField.tsx";
import { runDraft } from "./run.ts";
import { askToDiscard } from "../../../ui/Dialog.tsx";
import { backClosesSuggestions } from "../../../ui/back.ts";

/** Pause after a key before the server is asked for more members of a large community. */
const FIND_MS = 200;

function wordsOf(problem: Problem): string {
  if (problem.kind === "fileType") return words.problems.fileType({ types: problem.types });
  if (!("limit" in problem)) return words.problems[problem.kind];
  const { kind, limit } = problem;
  return kind === "short" || kind === "long" ? words.problems[kind]({ count: limit }) : words.problems[kind]({ limit });
}

/** `usable` are the commands as they are now: the bot can change `entry` while it is being filled in. */
export function CommandForm(props: { channel: Channel; entry: Entry; usable: Entry[]; onClose: () => void }): JSX.Element {
  const { entry, channel, onClose } = props;
  const { id, guild_id: guildId } = channel;
  // The draft is gone one step before this form.
  const draft = createMemo<CommandDraft>((before) => commandDraft(id) ?? (before as CommandDraft));
  const change = (next: Partial<CommandDraft>) => commandDraft(id)?.entry === entry && setCommandDraft(id, { ...draft(), ...next });
  const textOf = (option: Option) => draft().fields.get(option.name)?.text ?? "";
  const fill = (option: Option, filled: Filled) => {
    const errors = new Map(draft().errors);
    errors.delete(option.name);
    change({ fields: new Map(draft().fields).set(option.name, filled), errors });
  };
  let form!: HTMLFormElement;
  const controlOf = (option?: Option) => form.querySelectorAll<HTMLElement>("[data-option]")[entry.options.indexOf(option as Option)];
  const focus = (option?: Option) => (controlOf(option) ?? form.querySelector<HTMLElement>("[type=submit]"))?.focus();
  onMount(() => focus(entry.options.find((one) => draft().errors.has(one.name)) ?? entry.options[0]));

  const now = createMemo(() => props.usable.find((one) => one.command.id === entry.command.id && one.name === entry.name));
  createEffect(
    on(now, (next) => {
      if (!next || next.command.version === entry.command.version) return;
      // Picked values can belong to choices that are gone.
      const same = (name: string) => JSON.stringify(entry.options.find((one) => one.name === name)) === JSON.stringify(next.options.find((one) => one.name === name));
      const fields = new Map([...draft().fields].map(([name, filled]) => [name, same(name) ? filled : { ...filled, picked: undefined }]));
      change({ entry: next, fields, errors: new Map([["", words.changed]]) });
    }),
  );

  /** Return the fields, with values for names that were typed whole. */
  const settled = (): Fields => {
    const fields = new Map(draft().fields);
    for (const option of entry.options.filter(isClosed)) {
      const filled = fields.get(option.name);
      if (filled?.text && filled.picked === undefined) fields.set(option.name, { ...filled, picked: exactly(option, channel, filled.text) });
    }
    return fields;
  };
  const check = (option: Option) => {
    const result = read(option, settled().get(option.name));
    if (isProblem(result) && result.kind !== "required") change({ errors: new Map(draft().errors).set(option.name, wordsOf(result)) });
  };
  /** A file is complete once it is chosen, dropped or pasted, so its problem shows at once. */
  const fileError = (option: Option) => {
    const filled = draft().fields.get(option.name);
    const result = filled?.file && read(option, filled);
    return isProblem(result) ? wordsOf(result) : undefined;
  };
  const submit = () => {
    const collected = collect(entry, settled());
    const wrong = entry.options.find((one) => collected.problems.has(one.name));
    if (wrong) {
      change({ errors: new Map([...collected.problems].map(([name, problem]) => [name, wordsOf(problem)])) });
      return focus(wrong);
    }
    void runDraft(id, draft(), collected);
    onClose();
  };
  const hasText = () => entry.options.some((option) => !isClosed(option) && textOf(option).trim());
  const cancel = () => {
    setCommandDraft(id, undefined);
    onClose();
  };

  /** The option whose values are offered. */
  const [open, setOpen] = createSignal<Option>();
  const query = createMemo(() => {
    const filled = draft().fields.get(open()?.name ?? "");
    return filled?.picked === undefined ? (filled?.text ?? "") : "";
  });
  const suggested = suggestions(
    createMemo(
      on([open, query], ([option]) => (option?.autocomplete ? { channelId: id, command: entry.command, options: collect(entry, settled(), option.name).options } : undefined)),
    ),
  );
  const offers = createMemo((): Offer[] => {
    const [option, text, found] = [open(), query().trim(), suggested()];
    if (!option) return [];
    if (!option.autocomplete) return offersFor(option, channel, text);
    return [...(Array.isArray(found) ? found : []), ...(text ? [{ label: words.ownText({ text }) }] : [])];
  });
  const status = () => {
    const found = open()?.autocomplete ? suggested() : offers();
    return found === "loading" ? words.loading : found === "failed" ? words.noSuggestions : found.length ? undefined : words.noResults;
  };
  // Enter fills a field that needs a value, and otherwise runs the command.
  const list = navigation(offers, () => untrack(() => (query() || (open()?.required && !textOf(open() as Option)) ? 0 : -1)));
  createEffect(() => {
    const [option, text] = [open(), query().trim().replace(/^@/, "")];
    if (!option || !namesPeople(option) || !text || !guildId || !guilds[guildId]?.large) return;
    const timer = setTimeout(() => findMembers(guildId, text), FIND_MS);
    onCleanup(() => clearTimeout(timer));
  });
  /** Tell the list where its field is. It can't be inside the field, because the fields scroll. */
  const placeList = () => {
    const [field, frame] = [controlOf(open())?.parentElement?.getBoundingClientRect(), form.offsetParent?.getBoundingClientRect()];
    if (!field || !frame) return;
    const place = { left: field.left - frame.left, bottom: frame.bottom - field.top, width: field.width };
    for (const [name, pixels] of Object.entries(place)) form.style.setProperty(`--field-${name}`, `${pixels}px`);
  };
  createEffect(on(open, placeList));
  const resizes = new ResizeObserver(placeList);
  onMount(() => resizes.observe(form));
  onCleanup(() => resizes.disconnect());
  backClosesSuggestions(open, () => setOpen(undefined));
  const offer = (option: Option) => setOpen(isClosed(option) || option.autocomplete ? option : undefined);
  const take = (taken: Offer) => {
    const option = open() as Option;
    setOpen(undefined);
    if (taken.value !== undefined) fill(option, { text: taken.label, picked: taken.value });
  };
  const takeAndGoOn = (taken: Offer) => {
    take(taken);
    const next = entry.options.find((one) => one.required && !textOf(one) && !draft().fields.get(one.name)?.file);
    if (next) focus(next);
  };

  /** Move the values of text such as "count:3" to their fields; return whether there are any. */
  const distribute = (option: Option, text: string, control?: Element) => {
    const found = spread(entry, draft().fields, option, text);
    if (!found) return false;
    change({ fields: new Map([...draft().fields, ...found]), errors: new Map([...draft().errors].filter(([name]) => !found.has(name))) });
    // Solid sees no change if the field was empty before a paste.
    if (control instanceof HTMLInputElement) control.value = textOf(option);
    focus(entry.options.find((one) => one.name === [...found.keys()].at(-1)));
    return true;
  };
  let moved = false;
  const keys = (event: KeyboardEvent) => {
    const inField = (event.target as Element).matches("input");
    const offered = list.current();
    if (event.key === "Tab") return void (offered && !event.shiftKey && (query() || moved) && take(offered));
    if (event.key === "Escape") open() ? setOpen(undefined) : hasText() ? askToDiscard(cancel) : cancel();
    else if (list.move(event)) moved = true;
    else if (event.key !== "Enter" || !inField || event.shiftKey) return;
    else if (offered) takeAndGoOn(offered);
    else submit();
    event.preventDefault();
    event.stopPropagation();
  };

  return (
    <form
      ref={form}
      class={styles.form}
      aria-label={words.form({ name: `/${entry.label}` })}
      novalidate
      onKeyDown={keys}
      onPaste={(event) => event.clipboardData?.files.length && commandHooks()?.takeFile(event.clipboardData.files[0]) && event.preventDefault()}
      onSubmit={(event) => {
        event.preventDefault();
        submit();
      }}
    >
      <Show when={open()}>
        {(option) => (
          <List label={labelOf(option())} of={list} status={status()} atField heading={(_, before) => !before && `/${entry.label} ${labelOf(option())}`} onChoose={takeAndGoOn}>
            {(row) => (
              <>
                <Show when={row.userId}>{(user) => <Face id={user()} guildId={guildId} size={24} />}</Show>
                <Show when={row.icon}>{(name) => <Icon name={name()} size={18} />}</Show>
                <bdi class="cut">{row.label}</bdi>
                <bdi class="soft small cut grow">{row.note}</bdi>
              </>
            )}
          </List>
        )}
      </Show>
      <div class={styles.head}>
        <Face id={entry.botId} guildId={guildId} size={28} />
        <span class="grow" data-lines>
          <span class="cut">
            <bdi>
              <b>/{entry.label}</b>
            </bdi>{" "}
            <bdi class="soft small">{nameIn(guildId, entry.botId)}</bdi>
          </span>
          <bdi class="soft small">{entry.description}</bdi>
        </span>
        <IconButton icon="close" label={words.cancel} tip="above" onClick={cancel} />
      </div>
      <div class={styles.fields} hidden={!entry.options.length} onScroll={placeList}>
        <For each={entry.options}>
          {(option) => (
            <OptionField
              option={option}
              channel={channel}
              onSubmit={submit}
              filled={draft().fields.get(option.name)}
              error={draft().errors.get(option.name) ?? fileError(option)}
              list={open() === option && offers().length ? { id: LIST_ID, highlighted: list.highlighted() } : undefined}
              onFill={(filled, control) => {
                if (distribute(option, filled.text, control)) return;
                fill(option, filled);
                offer(option);
              }}
              onEnter={() => {
                moved = false;
                offer(option);
              }}
              onLeave={() => {
                setOpen(undefined);
                check(option);
              }}
            />
          )}
        </For>
      </div>
      <div class={styles.foot}>
        <p role="alert" class="bad small grow">
          {now() ? draft().errors.get("") : words.gone}
        </p>
        <Button data-entrance kind="primary" type="submit" icon="send">
          {words.run}
        </Button>
      </div>
    </form>
  );
}
