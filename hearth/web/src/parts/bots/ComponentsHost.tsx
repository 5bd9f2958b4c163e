// The places of a message's components and of a bot's modal. Their code loads with the first of them.
import { type JSX, Show, Suspense } from "solid-js";
import { lazy } from "../../ui/loading/lazy.ts";
import type { Component } from "../../core/bots/components.ts";
import type { Message } from "../../core/api/types.ts";
import { interacting } from "../../store/messages/ephemeral.ts";

const Components = lazy(() => import("./components/Components.tsx"));
const OpenModal = lazy(() => import("./components/Modal.tsx"));

/** Usual heights by type, with the gap, in pixels. The place is kept free while the code loads. */
const HEIGHTS: Record<number, number> = { 9: 88, 10: 30, 12: 240, 13: 80, 14: 9 };

function heightOf(components: Component[]): number {
  const row = matchMedia("(pointer: coarse)").matches ? 52 : 44;
  const height = (one: Component): number => {
    if (one.type === 24) return one.items.reduce((sum, item) => sum + 45 + (item.expanded ? heightOf(item.components) + 8 : 0), 9);
    return one.type === 17 ? heightOf(one.components) + 26 : (HEIGHTS[one.type] ?? row);
  };
  return components.reduce((sum, one) => sum + height(one), 0);
}

export function ComponentsHost(props: { message: Message }): JSX.Element {
  return (
    <Show when={props.message.components?.length}>
      <Suspense fallback={<div style={{ height: `${heightOf(props.message.components ?? [])}px` }} />}>
        <Components message={props.message} />
      </Suspense>
    </Show>
  );
}

export function ModalHost(): JSX.Element {
  return (
    <Show when={interacting()}>
      <Suspense>
        <OpenModal />
      </Suspense>
    </Show>
  );
}
