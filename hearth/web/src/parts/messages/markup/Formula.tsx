// A formula. Its TeX shows as code until the typesetter has loaded, and stays if it's invalid.
import { createMemo, createSignal, type JSX } from "solid-js";

export function Formula(props: { tex: string; isBlock: boolean; children: JSX.Element }): JSX.Element {
  const { tex, isBlock } = props;
  const [typesetter, setTypesetter] = createSignal<typeof import("./typeset.tsx")>();
  import("./typeset.tsx").then(setTypesetter).catch(() => {});
  const formula = createMemo(() => typesetter()?.typeset(tex, isBlock));
  return <>{formula() ?? props.children}</>;
}
