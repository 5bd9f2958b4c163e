// The frame of all settings: a grouped list of pages beside the open page. Phones show one of the two.
import { createEffect, createMemo, createSignal, Index, type JSX, on, Show } from "solid-js";
import { Dynamic } from "solid-js/web";
import { navigation } from "../../i18n/navigation.ts";
import { Badge } from "../../ui/Badge.tsx";
import { IconButton } from "../../ui/Button.tsx";
import { TextField } from "../../ui/Field.tsx";
import { Icon } from "../../ui/Icon.tsx";
import { loaded } from "../../ui/loaded.ts";
import { createResource } from "../../ui/loading/resource.ts";
import { narrow } from "../../ui/media.ts";
import { follow, match, navigateUp, path } from "../../ui/router.ts";
import { type PageGroup, pageOf } from "../../parts/shell/settingsPages.ts";
import { revealSetting } from "../../parts/shell/revealSetting.ts";
import { loadSettingsIndex } from "../../parts/shell/settingsIndex.ts";
import { searchPages } from "./searchPages.ts";
import styles from "./SettingsLayout.module.css";
import { LegalLinks } from "../../parts/shell/LegalLinks.tsx";
import { parentPage } from "../../ui/pages/subpage.ts";

interface LayoutProps {
  title: string;
  /** The accessible name of the list. */
  label: string;
  /** The path of the list. Each page is at BASE/TAB. */
  base: string;
  groups: PageGroup[];
  /** The pages' area in the settings index. With this, the list has a search field. */
  area?: "user" | "guild" | "console";
  currentTab: string;
  /** The page above the list. */
  parent?: { path: string; name: string };
  /** Buttons below the list. */
  actions?: JSX.Element;
  /** Give the page the full width. The close button then stands above the list. */
  wide?: boolean;
  closeLabel: string;
  onClose: () => void;
  onSelect?: () => void;
  /** The open page, as a `main` element. */
  children: JSX.Element;
}

function goUp(listPath: string): void {
  const parent = parentPage();
  if (parent) parent.open();
  else navigateUp(listPath);
}

export function SettingsLayout(props: LayoutProps): JSX.Element {
  let layout!: HTMLDivElement;
  let lastLink: HTMLElement | undefined;
  const listOnly = createMemo(() => narrow() && match(props.base, path()) !== null);
  const backPath = () => (listOnly() ? props.parent?.path : props.base);
  const select = (event: MouseEvent & { currentTarget: HTMLAnchorElement }) => {
    lastLink = event.currentTarget;
    follow(event);
    layout.querySelector("main")?.scrollTo(0, 0);
    props.onSelect?.();
    const found = results().find(({ tab }) => lastLink?.getAttribute("href") === `${props.base}/${tab}`);
    if (found?.excerpt) revealSetting(found.excerpt);
  };
  const [query, setQuery] = createSignal("");
  const searching = () => Boolean(props.area && query().trim());
  const [texts] = createResource(searching, loadSettingsIndex);
  const results = createMemo(() => (searching() ? searchPages(props.groups.flatMap(([, pages]) => pages), query(), props.area ?? "", loaded(texts)) : []));
  const groups = (): PageGroup[] => (searching() ? [["", results()]] : props.groups);
  const currentLink = () => pageOf(groups(), props.currentTab)?.tab;
  const onSearchKey = (event: KeyboardEvent) => {
    if (!searching()) return;
    if (event.key === "Enter") layout.querySelector("nav")?.querySelector<HTMLElement>("li a")?.click();
    if (event.key !== "Escape") return;
    event.stopPropagation();
    setQuery("");
  };
  // The focused element disappears with its half of the layout.
  createEffect(on(listOnly, (list) => (list ? lastLink : layout.querySelector("main"))?.focus(), { defer: true }));
  return (
    <div ref={layout} class={styles.layout} data-wide={props.wide || undefined}>
      <Show when={narrow()}>
        <header class={styles.bar}>
          <Show when={backPath()}>
            {(to) => <IconButton icon="back" label={navigation.back} onClick={() => goUp(to())} />}
          </Show>
          <Dynamic component={listOnly() ? "h1" : "p"} class="cut grow">
            {parentPage()?.name ?? props.title}
          </Dynamic>
          <IconButton icon="close" label={props.closeLabel} onClick={() => props.onClose()} />
        </header>
      </Show>
      <div class={styles.sidebar} role={listOnly() ? "main" : undefined} hidden={narrow() && !listOnly()}>
        <nav aria-label={props.label}>
          <Show when={!narrow()}>
            <div class={styles.title}>
              {props.wide && <IconButton icon="back" label={props.closeLabel} onClick={() => props.onClose()} />}
              <h2 class="cut">{props.title}</h2>
            </div>
            <Show when={props.parent}>
              <a href={props.parent?.path} onClick={follow}>
                <Icon name="back" size={18} /> {props.parent?.name}
              </a>
            </Show>
          </Show>
          <Show when={props.area}>
            <TextField plain type="search" autocomplete="off" label={navigation.search} placeholder={navigation.search} value={query()} onInput={(event) => setQuery(event.currentTarget.value)} onKeyDown={onSearchKey} />
          </Show>
          <Show when={searching() && !texts.loading && !results().length}>
            <p class={styles.heading} role="status">{navigation.noResults}</p>
          </Show>
          <Index each={groups()}>
            {(group) => (
              <Group group={group()} base={props.base} current={listOnly() ? undefined : currentLink()} onClick={select} />
            )}
          </Index>
          <div class={styles.actions}>{props.actions}</div>
          <LegalLinks />
        </nav>
      </div>
      <Show when={!listOnly()}>{props.children}</Show>
    </div>
  );
}

function Group(props: { group: PageGroup; base: string; current?: string; onClick: typeof follow }): JSX.Element {
  const heading = () => props.group[0] || undefined;
  return (
    <div>
      <Show when={heading()}>
        <Dynamic component={narrow() ? "h2" : "h3"} class={styles.heading}>
          {heading()}
        </Dynamic>
      </Show>
      <ul aria-label={heading()}>
        <Index each={props.group[1]}>
          {(page) => (
            <li>
              <a
                href={`${props.base}/${page().tab}`}
                aria-current={page().tab === props.current ? "page" : undefined}
                aria-description={page().badge?.words}
                onClick={(event) => props.onClick(event)}
              >
                <Icon name={page().icon} size={18} />
                <span class="grow">
                  {page().name}
                  <Show when={page().excerpt}>
                    <span class={`cut ${styles.excerpt}`}>{page().excerpt}</span>
                  </Show>
                </span>
                <Badge count={page().badge?.count ?? 0} />
                <Icon name="chevron" size={18} class={styles.chevron} />
              </a>
            </li>
          )}
        </Index>
      </ul>
    </div>
  );
}
