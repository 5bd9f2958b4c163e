// Pages through the provider's results for a query that changes as the user types.
import { type Accessor, batch, createEffect, createMemo, createSignal, on, onCleanup } from "solid-js";
import { searchGifs } from "../../../actions/messages/gifs/search.ts";
import type { Gif } from "../../../core/messages/gifs/gif.ts";
import { uniqueGifs } from "../../../core/messages/gifs/collect.ts";
import { reasonOf } from "../../../core/api/refusal.ts";

const DEBOUNCE_MS = 400;

/** An empty query lists trending GIFs, and `undefined` searches nothing. */
export function createProviderSearch(query: Accessor<string | undefined>) {
  const [gifs, setGifs] = createSignal<Gif[]>([]);
  const [loading, setLoading] = createSignal(false);
  const [error, setError] = createSignal("");
  let controller = new AbortController();
  let nextPage: number | undefined;

  async function load(page: number): Promise<void> {
    const { signal } = controller;
    setLoading(true);
    setError("");
    try {
      const result = await searchGifs(query() ?? "", page, signal);
      signal.throwIfAborted();
      nextPage = result.has_more ? page + 1 : undefined;
      setGifs(uniqueGifs([...gifs(), ...result.gifs]));
    } catch (failure) {
      if (signal.aborted) return;
      setError(reasonOf(failure));
    }
    setLoading(false);
  }

  function restart(text: string | undefined): void {
    batch(() => {
      setGifs([]);
      setError("");
      setLoading(text !== undefined);
    });
    nextPage = text === undefined ? undefined : 1;
    if (!nextPage) return;
    controller = new AbortController();
    const timer = setTimeout(() => load(1), text ? DEBOUNCE_MS : 0);
    onCleanup(() => {
      clearTimeout(timer);
      controller.abort();
    });
  }

  function loadMore(): void {
    if (nextPage && !loading()) void load(nextPage);
  }

  createEffect(on(createMemo(query), restart));
  return { gifs, loading, error, loadMore };
}
