// Lazy components that open with a focused text field.
import { createRoot } from "solid-js";
import { isApplePhone } from "../../core/shell/ios.ts";
import { whenSettled } from "../../store/shell/settled.ts";
import { lazy } from "../../ui/loading/lazy.ts";

/** Like `lazy`, but an iPhone loads the code early: its keyboard opens only for a field that gets the focus during a tap. */
export const lazyForm: typeof lazy = (load) => {
  const component = lazy(load);
  if (isApplePhone(navigator.userAgent, navigator.maxTouchPoints)) createRoot(() => whenSettled(component.preload));
  return component;
};
