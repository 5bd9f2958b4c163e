// Markdown as elements. Text that people write becomes elements only here, and never HTML.
import { createMemo, createSignal, For, type JSX, mergeProps, Show, untrack } from "solid-js";
import { createPathHere, localTarget } from "../../../actions/messages/markup/localLinks.ts";
import { currentUrl } from "../../../actions/messages/media/fileUrls.ts";
import { withEmoji } from "../../../actions/messages/emojiNames.ts";
import { emojiUrl } from "../../../core/api/cdn.ts";
import { leadsToDiscord, shorten } from "../../../core/messages/links.ts";
import { isBlock, type Node, onlyEmoji, parse, parseInline, plain, safeUrl } from "../../../core/messages/markup/markdown.ts";
import { flatten, parseEmoji } from "../../../core/messages/markup/inline.ts";
import { classifyLink, type LinkNode, needsConfirmation } from "../../../core/messages/markup/linkSafety.ts";
import { type TaskNode, tasksIn } from "../../../core/messages/markup/tasks.ts";
import { styled } from "../../../core/time/time.ts";
import type { Message } from "../../../core/api/types.ts";
import { markup } from "../../../i18n/markup.ts";
import { messages as words } from "../../../i18n/messages.ts";
import { guilds } from "../../../store/guilds/guilds.ts";
import { trustedHosts } from "../../../store/messages/trustedHosts.ts";
import { isBlocked } from "../../../store/users/relationships.ts";
import { now } from "../../../store/time/clock.ts";
import { withPageOrigin } from "../../../store/shell/origins.ts";
import { attempt } from "../../../ui/toast.tsx";
import { CodeBlock } from "./CodeBlock.tsx";
import { Formula } from "./Formula.tsx";
import styles from "./Markdown.module.css";
import { showProfile } from "../../users/profile.ts";
import { createImageFailure } from "../../../ui/loading/images.ts";
import { followInternalLink, leaveDialog } from "./leaveDialog.ts";
import { Mention } from "./Mention.tsx";
import { flaggedSource, nameOf } from "./plainText.ts";
import { TaskBox } from "./TaskBox.tsx";
import { isPlain } from "../../../store/e2ee/keys.ts";

/** Cuts a text into pieces, each with whether it is a search result. */
export type Marker = (text: string) => [piece: string, hit: boolean][];

interface How {
  guildId?: string;
  /**
   * Whether the server has this text, as it has all of a community's. Any other text may be from an encrypted
   * conversation, so it causes no request, except for the images of custom emoji.
   */
  isPlain?: boolean;
  /** Finds search results, which are highlighted. */
  marker?: Marker;
  /**
   * Without a form, the text is a block, as in a message.
   * - inline: a title, in which block syntax is ordinary text
   * - line: blocks are flattened into one line
   * - preview: a line in which nothing is clickable and spoilers stay hidden
   */
  form?: "inline" | "line" | "preview";
  /** Whether the text stands inside a link or button, so that its own links and mentions are not clickable. */
  linked?: boolean;
  /** Whether its links lead to their own host, even if they name a place that exists here. */
  external?: boolean;
  /** Whether "#1234" leads to the community's issue tracker. A copy from elsewhere means another tracker. */
  linksIssues?: boolean;
  /** Returns what saves a click on a task's box, if the reader may edit the text. */
  taskSaver?: (task: TaskNode) => ((done: boolean) => Promise<void>) | undefined;
}

interface Props extends How {
  text: string;
  class?: string;
  onTask?: (index: number, done: boolean) => Promise<void>;
}

export function Markdown(props: Props): JSX.Element {
  const source = createMemo(() => withEmoji(props.text));
  if (props.form) {
    return (
      <span dir="auto" class={`${styles.inline} ${props.class ?? ""}`}>
        {each(props.form === "inline" ? parseInline(source()) : flatten(parse(source())), props)}
      </span>
    );
  }
  const tree = createMemo(() => parse(source()));
  const taskSaver = (task: TaskNode) => {
    const { onTask } = props;
    return onTask && ((done: boolean) => onTask(tasksIn(tree()).indexOf(task), done));
  };
  const how = mergeProps(props, { taskSaver });
  return (
    <div data-text data-blocks={tree().some(isBlock) ? "" : undefined} dir="auto" class={`${styles.text} ${props.class ?? ""} ${onlyEmoji(tree()) ? styles.big : ""}`}>
      {each(tree(), how)}
    </div>
  );
}

/** A text in which only emoji are markup, such as a status or a poll's answer. */
export function EmojiText(props: { text: string | null | undefined }): JSX.Element {
  return <span class={`${styles.inline} ${styles.isolated}`}>{each(parseEmoji(withEmoji(props.text ?? "")), {})}</span>;
}

/** A message in one line, as above a reply. */
export function MessagePreview(props: { message: Message; guildId?: string }): JSX.Element {
  const text = () => (isBlocked(props.message.author.id) ? words.blocked : flaggedSource(props.message));
  return <Markdown form="preview" text={text()} guildId={props.guildId} isPlain={isPlain(props.message)} />;
}

/** Return the elements of some nodes. Nodes never change: another text has other nodes. */
function each(nodes: Node[], how: How): JSX.Element {
  return untrack(() => nodes.map((node) => one(node, how)));
}

/** Return a text with its search results highlighted. */
export function marked(text: string, marker: Marker | undefined): JSX.Element {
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
      if (how.form === "preview") return <span class={styles.censored} role="img" aria-label={markup.spoiler} />;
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
          {each(node.children, leadsToDiscord(node.children) ? { ...how, external: true } : how)}
        </small>
      );
    case "heading":
      return (
        <p class={styles.heading} dir="auto" data-level={node.level}>
          {each(node.children, mergeProps(how, { linksIssues: false }))}
        </p>
      );
    case "list":
      return (
        <Show when={node.ordered} fallback={<ul class={styles.list} dir="auto">{items(node, how)}</ul>}>
          <ol class={styles.list} dir="auto" start={node.start} style={{ "--digits": String(Math.max(node.start + node.items.length - 1, ...(node.numbers ?? []))).length }}>
            {items(node, how)}
          </ol>
        </Show>
      );
    case "table":
      return (
        <div class={styles.table} dir="auto" tabindex="0" data-scrolls>
          <table>
            <tbody>{inner(node.children)}</tbody>
          </table>
        </div>
      );
    case "row":
      return <tr>{inner(node.children)}</tr>;
    case "cell":
      return node.isHeader ? <th data-align={node.alignment}>{inner(node.children)}</th> : <td data-align={node.alignment}>{inner(node.children)}</td>;
    case "issue":
      return issue(node.text, how);
    case "math": {
      const code = () => one({ type: "code", text: node.text }, how);
      // A formula can be taller than a preview's line, and a label is checked as it's written.
      return isPassive(how) ? code() : <Formula tex={node.text} isBlock={false}>{code()}</Formula>;
    }
    case "code":
      return (
        <code class={styles.code} dir="ltr">
          {marked(node.text, how.marker)}
        </code>
      );
    case "codeblock": {
      const code = () => (
        // Each language's grammar is a download of its own.
        <CodeBlock language={mayLookUp(how) ? node.language : ""} text={node.text}>
          {how.marker && marked(node.text, how.marker)}
        </CodeBlock>
      );
      return node.language === "math" ? <Formula tex={node.text} isBlock>{code()}</Formula> : code();
    }
    case "link":
      return link(node, how);
    case "emoji": {
      // An emoji without a picture, as after an import, shows its name.
      const [lost, setLost] = createImageFailure();
      const name = `:${node.name}:`;
      return <>{lost() ? name : <img class={styles.emoji} src={emojiUrl(node)} alt={name} title={name} loading="lazy" onError={() => setLost(true)} />}</>;
    }
    case "time":
      return (
        <time class={styles.time} dir="auto" title={styled(node.seconds, "F", 0)}>
          {styled(node.seconds, node.style, node.style === "R" ? now(node.seconds * 1000) : 0)}
        </time>
      );
    default:
      return <Mention node={node} guildId={how.guildId} passive={isPassive(how)} mayLookUp={mayLookUp(how)} />;
  }
}

const mayLookUp = (how: How) => how.isPlain ?? Boolean(how.guildId);
const isPassive = (how: How) => how.linked || how.form === "preview";

function issue(text: string, how: How): JSX.Element {
  const template = () => how.linksIssues && !isPassive(how) && guilds[how.guildId ?? ""]?.issue_url;
  const url = () => safeUrl((template() || "").replaceAll("{number}", text.slice(1)));
  return (
    <Show when={url()} fallback={marked(text, how.marker)}>
      {(target) => <Link url={target()}>{marked(text, how.marker)}</Link>}
    </Show>
  );
}

function link(node: LinkNode, how: How): JSX.Element {
  const kind = classifyLink(node);
  const label = (kind === "bare" && !how.marker && address(node)) || each(node.children, { ...how, linked: true });
  const anchor = (content: JSX.Element) =>
    isPassive(how) ? (
      <bdi class={styles.link}>{content}</bdi>
    ) : (
      <Link url={node.url} bare={kind === "bare"} external={how.external} mayLookUp={mayLookUp(how)}>
        {content}
      </Link>
    );
  // A label that poses as another URL stays text, and the real target follows it.
  return kind === "misleading" ? [<bdi>{label}</bdi>, " (", anchor(node.url), ")"] : anchor(label);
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

function items(list: Extract<Node, { type: "list" }>, how: How): JSX.Element {
  return list.items.map((nodes, index) => {
    const number = list.numbers?.[index];
    return number === undefined ? <li>{item(nodes, how)}</li> : <li value={number}>{item(nodes, how)}</li>;
  });
}

function item(nodes: Node[], how: How): JSX.Element {
  const [first, ...rest] = nodes;
  if (first?.type !== "task") return each(nodes, how);
  const ownLine = rest.filter((node) => !isBlock(node));
  const label = () => plain(ownLine, (node) => nameOf(node, how.guildId));
  return [<TaskBox done={first.done} label={label()} onChange={how.taskSaver?.(first)} />, each(rest, how)];
}

/**
 * A link. Places in Hearth open in this window; other pages open beside it and learn nothing about this page.
 * Other sites need a confirmation, unless the link is `bare`: its text is its URL.
 */
export function Link(props: {
  url: string;
  bare?: boolean;
  external?: boolean;
  /** If false, the server must not learn the URL before a click. */
  mayLookUp?: boolean;
  class?: string;
  children: JSX.Element;
}): JSX.Element {
  const mayAsk = () => props.mayLookUp ?? true;
  const target = createMemo(() => localTarget(props.url, { mayLookUp: mayAsk() }));
  const href = createMemo(() => target()?.path ?? withPageOrigin(mayAsk() ? currentUrl(props.url) : props.url));
  const pathHere = createPathHere(() => (props.external ? "" : props.url), mayAsk);
  const openProfile = ({ currentTarget }: { currentTarget: Element }) => {
    showProfile(target()?.id ?? "", undefined, currentTarget);
    leaveDialog(currentTarget);
  };
  const confirm = (event: MouseEvent) => {
    const url = new URL(href(), location.origin);
    const opens = event.button === 0 || event.button === 1;
    if (!opens || event.defaultPrevented || url.origin === location.origin) return;
    if (!needsConfirmation(url, props.bare ?? false, trustedHosts())) return;
    event.preventDefault();
    void attempt(async () => (await import("./LinkDialog.tsx")).confirmLink(url));
  };
  return (
    <Show
      when={pathHere()}
      fallback={
        <Show when={target()?.kind !== "user"} fallback={<button type="button" class={props.class ?? styles.link} onClick={openProfile}>{props.children}</button>}>
          <a class={props.class ?? styles.link} href={href()} target="_blank" rel="noreferrer noopener" title={href()} dir={props.bare ? "ltr" : undefined} onClick={confirm} onAuxClick={confirm}>
            {props.children}
          </a>
        </Show>
      }
    >
      {(path) => (
        <a class={props.class ?? styles.link} href={path()} title={props.url} onClick={followInternalLink}>
          {props.children}
        </a>
      )}
    </Show>
  );
}

function Spoiler(props: { children: JSX.Element }): JSX.Element {
  const [open, setOpen] = createSignal(false);
  const reveal = (event: MouseEvent) => {
    // The spoiler may be the label of a link.
    event.preventDefault();
    setOpen(true);
  };
  return (
    <Show
      when={open()}
      fallback={
        <button type="button" class={styles.spoiler} data-spoiler aria-label={words.markdown.spoiler} onClick={reveal}>
          <span aria-hidden="true" inert>
            {props.children}
          </span>
        </button>
      }
    >
      <span class={styles.shown} data-spoiler>{props.children}</span>
    </Show>
  );
}
