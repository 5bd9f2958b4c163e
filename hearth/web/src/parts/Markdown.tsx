// Markdown as elements. Text that people write becomes elements only here, and never HTML.
import { createMemo, createSignal, For, type JSX, Match, Show, Switch, untrack } from "solid-js";
import { withEmoji } from "../actions/emojiNames.ts";
import { meetThread } from "../actions/meeting.ts";
import { emojiUrl } from "../core/cdn.ts";
import { linkedApplication, linkedPlace, shorten } from "../core/links.ts";
import { isBlock, type Node, onlyEmoji, parse, safeUrl } from "../core/markdown.ts";
import { full } from "../core/time.ts";
import { messages as words } from "../i18n/messages.ts";
import { channels } from "../store/channels.ts";
import { guilds } from "../store/guilds.ts";
import { myId } from "../store/session.ts";
import { follow } from "../ui/router.ts";
import { CodeBlock } from "./CodeBlock.tsx";
import { commandHooks } from "./commands/hooks.ts";
import styles from "./Markdown.module.css";
import { nameOf } from "./plainText.ts";
import { showProfile } from "./profile.ts";

/** Cuts a text into pieces, each with whether it is a search result. */
export type Marker = (text: string) => [piece: string, hit: boolean][];

interface How {
  guildId?: string;
  /** Finds search results, which are highlighted. */
  marker?: Marker;
}

export function Markdown(props: How & { text: string; class?: string }): JSX.Element {
  const source = createMemo(() => withEmoji(props.text));
  const tree = createMemo(() => parse(source()));
  return (
    <div data-text data-blocks={tree().some(isBlock) ? "" : undefined} dir="auto" class={`${styles.text} ${props.class ?? ""} ${onlyEmoji(tree()) ? styles.big : ""}`}>
      {each(tree(), props)}
    </div>
  );
}

/** Return the elements of some nodes. Nodes never change: another text has other nodes. */
function each(nodes: Node[], how: How): JSX.Element {
  return untrack(() => nodes.map((node) => one(node, how)));
}

/** Return a text with its search results highlighted. */
function marked(text: string, marker: Marker | undefined): JSX.Element {
  return marker ? <For each={marker(text)}>{([piece, hit]) => (hit ? <mark class={styles.hit}>{piece}</mark> : piece)}</For> : text;
}

function one(node: Node, how: How): JSX.Element {
  const inner = (nodes: Node[]) => each(nodes, how);
  switch (node.type) {
    case "text":
      return marked(node.text, how.marker);
    case "bold":
      return <strong>{inner(node.children)}</strong>;
    case "italic":
      return <em>{inner(node.children)}</em>;
    case "underline":
      return <u>{inner(node.children)}</u>;
    case "strike":
      return <s>{inner(node.children)}</s>;
    case "spoiler":
      return <Spoiler>{inner(node.children)}</Spoiler>;
    case "quote":
      return (
        <blockquote class={styles.quote} dir="auto">
          {inner(node.children)}
        </blockquote>
      );
    case "subtext":
      return (
        <small class={styles.subtext} dir="auto">
          {inner(node.children)}
        </small>
      );
    case "heading":
      return (
        <p class={styles.heading} dir="auto" data-level={node.level}>
          {inner(node.children)}
        </p>
      );
    case "list":
      return (
        <Show when={node.ordered} fallback={<ul class={styles.list} dir="auto">{items(node.items, how)}</ul>}>
          <ol class={styles.list} dir="auto" start={node.start}>
            {items(node.items, how)}
          </ol>
        </Show>
      );
    case "code":
      return (
        <code class={styles.code} dir="ltr">
          {marked(node.text, how.marker)}
        </code>
      );
    case "codeblock":
      return (
        <CodeBlock language={node.language} text={node.text}>
          {how.marker && marked(node.text, how.marker)}
        </CodeBlock>
      );
    case "link":
      return <Link url={node.url}>{(!how.marker && address(node)) || inner(node.children)}</Link>;
    case "emoji": {
      // An emoji without a picture, as after an import, shows its name.
      const [lost, setLost] = createSignal(false);
      const name = `:${node.name}:`;
      return <>{lost() ? name : <img class={styles.emoji} src={emojiUrl(node)} alt={name} title={name} loading="lazy" onError={() => setLost(true)} />}</>;
    }
    case "time":
      return (
        <time class={styles.time} title={full(node.seconds * 1000)}>
          {nameOf(node, how.guildId)}
        </time>
      );
    case "command":
      return (
        <button type="button" class={styles.mention} onClick={() => commandHooks()?.open(node.commandId, node.name)}>
          <bdi>/{node.name}</bdi>
        </button>
      );
    case "everyone":
      return <span class={styles.mention}>{node.text}</span>;
    default:
      return <Mention node={node} guildId={how.guildId} />;
  }
}

/** Return the elements of a long address, cut for the eye. A copy of the text has it whole. */
function address({ children: [text], url }: Extract<Node, { type: "link" }>): JSX.Element {
  const parts = text?.type === "text" && shorten(text.text);
  if (!parts || safeUrl((text as { text: string }).text) !== url) return undefined;
  const [scheme, shown, rest] = parts;
  return (
    <>
      <span class={styles.rest}>{scheme}</span>
      <span classList={{ [styles.short as string]: rest !== "" }}>{shown}</span>
      <span class={styles.rest}>{rest}</span>
    </>
  );
}

function items(list: Node[][], how: How): JSX.Element {
  return (
    <For each={list}>
      {(nodes) => (
        <li>
          {each(nodes, how)}
        </li>
      )}
    </For>
  );
}

/** A mention of a person, role or channel. A name in another direction keeps the order of the text around it. */
function Mention(props: { node: Extract<Node, { id: string }>; guildId?: string }): JSX.Element {
  const id = () => props.node.id;
  const channel = () => (props.node.type === "channel" ? channels[id()] : undefined);
  if (props.node.type === "channel") meetThread(id);
  const name = () => <bdi>{nameOf(props.node, props.guildId)}</bdi>;
  return (
    <Switch fallback={<span class={styles.mention}>{name()}</span>}>
      <Match when={props.node.type === "user"}>
        <button
          type="button"
          class={styles.mention}
          data-me={id() === myId() || undefined}
          onClick={(event) => showProfile(id(), props.guildId, event.currentTarget)}
        >
          {name()}
        </button>
      </Match>
      <Match when={channel()}>
        {(found) => (
          <a class={styles.mention} href={`/channels/${found().guild_id ?? "@me"}/${found().id}`} onClick={follow}>
            {name()}
          </a>
        )}
      </Match>
    </Switch>
  );
}

/** Return the path of a link to a place that this account knows here; undefined for all other links. */
function pathHere(url: string): string | undefined {
  // A community keeps its IDs when it moves, so links with its former address lead here too.
  const to = URL.canParse(url) && linkedPlace(url, new URL(url).origin);
  if (!to) return undefined;
  const own = new URL(url).origin === location.origin;
  const known = to.channel ? (channels[to.channel]?.guild_id ?? "@me") === to.guild && channels[to.channel] : guilds[to.guild];
  return own || known ? `/${["channels", to.guild, to.channel, to.message].filter(Boolean).join("/")}` : undefined;
}

/** A link. Places in Hearth open in this window; other pages open beside it and learn nothing about this page. */
export function Link(props: { url: string; class?: string; children: JSX.Element }): JSX.Element {
  const [known, setKnown] = createSignal("");
  const wanted = linkedApplication(props.url);
  if (wanted) void import("../actions/oauth.ts").then(async ({ isApplication }) => (await isApplication(wanted.id)) && setKnown(wanted.path));
  const href = () => (linkedApplication(props.url)?.path === known() ? known() : props.url);
  return (
    <Show
      when={pathHere(props.url)}
      fallback={
        <a class={props.class} href={href()} target="_blank" rel="noreferrer noopener" title={href()}>
          {props.children}
        </a>
      }
    >
      {(path) => (
        <a class={props.class} href={path()} title={props.url} onClick={follow}>
          {props.children}
        </a>
      )}
    </Show>
  );
}

function Spoiler(props: { children: JSX.Element }): JSX.Element {
  const [open, setOpen] = createSignal(false);
  return (
    <Show
      when={open()}
      fallback={
        <button type="button" class={styles.spoiler} aria-label={words.markdown.spoiler} onClick={() => setOpen(true)}>
          <span aria-hidden="true" inert>
            {props.children}
          </span>
        </button>
      }
    >
      <span class={styles.shown}>{props.children}</span>
    </Show>
  );
}
