// The parts that show interactions with bots, and automod's alerts. They are loaded when a channel needs one of them.
import { type Component, type JSX, Suspense } from "solid-js";
import { lazy } from "../../ui/loading/lazy.ts";

/** Return a part that loads its code when it is first shown. */
export function later<Props extends Record<string, unknown>>(load: () => Promise<{ default: Component<Props> }>): Component<Props> {
  const Part = lazy(load);
  return (props): JSX.Element => (
    <Suspense>
      <Part {...props} />
    </Suspense>
  );
}

export const AutomodAlert = later(() => import("../moderation/automod/Alert.tsx"));
export const Invocations = later(() => import("./answers/Invocations.tsx"));
