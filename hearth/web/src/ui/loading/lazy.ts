// Lazy components that report and retry a failed download. Use this `lazy` instead of Solid's.
import { type Component, createComponent, createMemo, createResource, createSignal, type JSX, onCleanup } from "solid-js";
import { trackFailures } from "./failures.ts";

const [pendingComponents, setPendingComponents] = createSignal(0);
export { pendingComponents };

/** Return a component that loads its code when it's first rendered, and stays suspended until that succeeds. */
export function lazy<T extends Component<never>>(load: () => Promise<{ default: T }>): T & { preload: () => Promise<unknown> } {
  let loaded: Component | undefined;
  const preload = async () => (loaded ??= (await load()).default as unknown as Component);

  function Lazy(props: object): JSX.Element {
    if (loaded) return createComponent(loaded, props);
    const { promise, resolve } = Promise.withResolvers<Component>();
    const [attempt, { refetch }] = createResource(() => preload().then(resolve));
    trackFailures({
      kind: "code",
      error: (): unknown => attempt.error,
      loading: () => attempt.loading,
      retry: () => void refetch(),
    });
    // Nobody waits for a part that the page adds by itself, so a spinner would only cover the messages.
    const isAwaited = navigator.userActivation?.isActive ?? true;
    const [component] = createResource(() => promise);
    return createMemo(() => {
      const ready = component();
      if (ready) return createComponent(ready, props);
      if (!isAwaited) return undefined;
      setPendingComponents((count) => count + 1);
      onCleanup(() => setPendingComponents((count) => count - 1));
      return undefined;
    }) as unknown as JSX.Element;
  }
  return Object.assign(Lazy as Component<never> as T, { preload });
}
