// A long list that renders more rows when its last row comes into view.
import { children, createEffect, createMemo, createSignal, For, type JSX, on, onCleanup } from "solid-js";
import { guardTouches } from "./clicks/shifts.ts";

/** Rows rendered at a time. */
const STEP = 100;

interface Props<T> {
  each: readonly T[];
  fallback?: JSX.Element;
  children: (one: T) => JSX.Element;
}

/** Use this like `For`. A smaller `step` suits large rows. */
export function GradualFor<T>(props: Props<T> & { step?: number }): JSX.Element {
  const step = props.step ?? STEP;
  const [most, setMost] = createSignal(step);
  const shown = createMemo(() => props.each.slice(0, most()));
  const rows = children(() => (
    <For each={shown()} fallback={props.fallback}>
      {props.children}
    </For>
  ));
  guardTouches(shown, () => rows.toArray().find((row) => row instanceof Element)?.parentElement);
  // Observe the last row itself: keyboard users reach it, but nothing behind it.
  const sight = new IntersectionObserver((entries) => entries.some((one) => one.isIntersecting) && setMost(most() + step));
  onCleanup(() => sight.disconnect());
  createEffect(
    on([shown, rows], () => {
      sight.disconnect();
      const last = rows.toArray().findLast((row) => row instanceof Element);
      if (shown().length < props.each.length && last) sight.observe(last);
    }),
  );
  return <>{rows()}</>;
}

export function Gradual<T>(props: Props<T> & { class?: string }): JSX.Element {
  return (
    <ul class={props.class}>
      <GradualFor each={props.each} fallback={props.fallback}>
        {(one) => <li>{props.children(one)}</li>}
      </GradualFor>
    </ul>
  );
}
