// Values and lists that the pages of the console load from the server.
import { batch, createEffect, createMemo, createSignal, on, onCleanup } from "solid-js";
import { consoleCall } from "../../actions/console/console.ts";
import { reasonOf } from "../../core/api/refusal.ts";
import { createLoadReporter } from "../../ui/loading/failures.ts";
import { onGone } from "../../ui/loading/gone.ts";

export interface Call<T> {
  /** The latest result. It stays while the next one loads. */
  value: () => T | undefined;
  error: () => string;
  loading: () => boolean;
  reload: () => Promise<void>;
}

/** Load a value now, and again whenever `source` changes. Only the newest answer counts. */
export function createLoad<S, T>(source: () => S, load: (source: S) => Promise<T>): Call<T> {
  const [value, setValue] = createSignal<T>();
  const [error, setError] = createSignal("");
  const [loading, setLoading] = createSignal(true);
  const report = createLoadReporter({ isInline: true });
  let turn = 0;
  const reload = async (): Promise<void> => {
    const mine = ++turn;
    setLoading(true);
    const answer = await load(source()).then((got) => ({ got, failure: undefined }), (failure: unknown) => ({ got: undefined, failure }));
    if (mine !== turn) return;
    batch(() => {
      if (!answer.failure) setValue(() => answer.got);
      setError(answer.failure ? reasonOf(answer.failure) : "");
      report(answer.failure, reload);
      setLoading(false);
    });
  };
  onGone(reload);
  createEffect(on(source, () => void reload()));
  onCleanup(() => turn++);
  return { value, error, loading, reload };
}

/** Load the result of an operation, and again whenever its arguments change. */
export function createCall<T>(name: string, args: () => object = () => ({})): Call<T> {
  return createLoad(args, (now) => consoleCall<T>(name, now));
}

export interface List<T> extends Call<T[]> {
  /** Whether the server may have further rows. */
  hasMore: () => boolean;
  more: () => Promise<void>;
}

/** Rows that one call loads. */
const PAGE = 50;

/** Load the rows in the field `key` of an operation's result, a page at a time. `next` returns the arguments for the page behind a row. */
export function createList<T>(name: string, key: string, args: () => object, next: (last: T, count: number) => object): List<T> {
  let asked = "";
  let pages = 1;
  let kept: T[] = [];
  const all = createLoad(args, async (now) => {
    if (asked !== JSON.stringify(now)) [asked, pages, kept] = [JSON.stringify(now), 1, []];
    // After a change, all pages that were shown load again, so the list keeps its length.
    const [rows, wanted] = [kept, pages * PAGE];
    kept = [];
    for (;;) {
      const last = rows.at(-1);
      const page = (await consoleCall<Record<string, T[]>>(name, { ...now, ...(last && next(last, rows.length)), limit: PAGE }))[key] ?? [];
      rows.push(...page);
      if (page.length < PAGE || rows.length >= wanted) return { rows, more: page.length >= PAGE };
    }
  });
  const more = () => {
    kept = [...(all.value()?.rows ?? [])];
    pages = Math.floor(kept.length / PAGE) + 1;
    return all.reload();
  };
  return { ...all, value: () => all.value()?.rows, hasMore: () => all.value()?.more ?? false, more };
}

/** Return rows in which an unchanged row stays the same object. Its elements, its focus and its typed text then survive a reload. */
export function steadily<T>(rows: () => T[]): () => T[] {
  let known = new Map<string, T>();
  return createMemo(() => {
    const next = rows().map((row): [string, T] => [JSON.stringify(row), row]);
    const kept = next.map(([key, row]): [string, T] => [key, known.get(key) ?? row]);
    known = new Map(kept);
    return kept.map(([, row]) => row);
  });
}
