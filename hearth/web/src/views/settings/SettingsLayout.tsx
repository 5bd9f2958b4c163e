// The frame of all settings and of the console: a grouped list of pages beside the open page. Phones show one of the two.
import { createEffect, createMemo, createSignal, Index, type JSX, on, onCleanup, Show, Suspense } from "solid-js";
import { Dynamic } from "solid-js/web";
import { navigation } from "../../i18n/navigation.ts";
import { Badge } from "../../ui/Badge.tsx";
import { IconButton } from "../../ui/Button.tsx";
import { TextField } from "../../ui/Field.tsx";
import { Icon } from "../../ui/Icon.tsx";
import { loaded } from "../../ui/loaded.ts";
import { createResource } from "../../ui/loading/resource.ts";
import { narrow } from "../../ui/media.ts";
import { OPEN } from "../../ui/open.ts";
import { follow, match, navigateUp, path } from "../../ui/router.ts";
import { type PageGroup, pageOf } from "../../parts/shell/settingsPages.ts";
import { revealSetting } from "../../parts/shell/revealSetting.ts";
import { loadSettingsIndex } from "../../parts/shell/settingsIndex.ts";
import { searchPages } from "./searchPages.ts";
import { SectionTabs } from "./SectionTabs.tsx";
import styles from "./SettingsLayout.module.css";
import { LegalLinks } from "../../parts/shell/LegalLinks.tsx";
import { parentPage } from "../../ui/pages/subpage.ts";
import { Placeholder } from "../../parts/shell/LoadStatus.tsx";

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
  /** The accessible name of the open page. */
  pageLabel?: string;
  closeLabel: string;
  onClose: () => void;
  onSelect?: () => void;
  /** The open page. */
  children: JSX.Element;
}

const PAGE_ID = "settings-page";

/** Show the open page from its top, and give it the focus. */
export function focusPage(): void {
  const page = document.getElementById(PAGE_ID);
  page?.scrollTo(0, 0);
  page?.focus();
}

function skipToPage(event: MouseEvent): void {
  event.preventDefault();
  focusPage();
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
  const closeOnEscape = (event: KeyboardEvent) => {
    if (event.key !== "Escape" || document.querySelector(OPEN)) return;
    // The same key would close the question about unsaved changes.
    event.preventDefault();
    props.onClose();
  };
  addEventListener("keydown", closeOnEscape);
  onCleanup(() => removeEventListener("keydown", closeOnEscape));
  const tabbedPage = () => {
    const page = pageOf(props.groups, props.currentTab);
    return page?.sections && page;
  };
  const arrowPath = () => (narrow() ? backPath() : undefined);
  return (
    <div ref={layout} class={styles.layout}>
      <Show when={!narrow()}>
        <a class={styles.skip} href={`#${PAGE_ID}`} onClick={skipToPage}>
          {navigation.skip}
        </a>
      </Show>
      <header class={styles.bar}>
        <Show when={arrowPath()}>{(to) => <IconButton icon="back" label={navigation.back} onClick={() => goUp(to())} />}</Show>
        <Show when={narrow()}>
          <Dynamic component={listOnly() ? "h1" : "p"} class="cut grow">
            {parentPage()?.name ?? props.title}
          </Dynamic>
        </Show>
        <Show when={!arrowPath()}>
          <IconButton icon="close" label={props.closeLabel} onClick={() => props.onClose()} />
        </Show>
      </header>
      <div class={styles.sidebar} role={listOnly() ? "main" : undefined} hidden={narrow() && !listOnly()}>
        <nav aria-label={props.label}>
          <Show when={!narrow()}>
            <h2 class={`cut ${styles.title}`}>{props.title}</h2>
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
      <Show when={!listOnly()}>
        <main id={PAGE_ID} class={styles.main} tabindex="0" aria-label={props.pageLabel}>
          <div class={styles.column} data-tabbed={tabbedPage() && ""}>
            <Show when={tabbedPage()}>
              {(page) => <SectionTabs page={page()} base={props.base} current={props.currentTab} />}
            </Show>
            <Suspense fallback={<Placeholder />}>{props.children}</Suspense>
          </div>
        </main>
      </Show>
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
