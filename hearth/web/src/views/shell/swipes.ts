// Decides what a swipe in the main window moves: a drawer, a panel or a message.
import { swipeToReply } from "../../parts/messages/swipeToReply.tsx";
import { homeTab, pane, panel as openPanel, place, setDraggedPane, setPane, setPanel } from "../../store/shell/place.ts";
import { narrow, tight } from "../../ui/media.ts";
import { OPEN } from "../../ui/open.ts";
import { onSwipe, slideOut, type Swipe } from "../../ui/swipe.ts";
import styles from "./Shell.module.css";
import { goBack, isAtHome, leadsToList, parentTab, topPage } from "../../parts/shell/pages.ts";

/** A swipe from this close to the right edge opens the member list, even on a message. */
const EDGE_PX = 36;

const partOf = (shell: HTMLElement, name: string) => shell.querySelector<HTMLElement>(`:scope > .${styles[name]}`);

function dragDrawer(shell: HTMLElement, name: "nav" | "members"): Swipe | undefined {
  const drawer = partOf(shell, name);
  if (!drawer) return undefined;
  const opens = pane() !== name;
  setDraggedPane(name);
  for (const animation of drawer.getAnimations()) animation.finish();
  const shade = partOf(shell, "shade");
  // Pages without a conversation have tabs too, so those stay.
  const tabs = name === "nav" && place().channel ? partOf(shell, "tabs") : null;
  const width = drawer.offsetWidth;
  return {
    thresholdPx: 0.4 * width,
    targetPx: width,
    move(distancePx) {
      const progress = Math.min(1, distancePx / width);
      const hidden = opens ? 1 - progress : progress;
      drawer.style.translate = `${(name === "nav" ? -100 : 100) * hidden}%`;
      tabs?.style.setProperty("translate", drawer.style.translate);
      shade?.style.setProperty("opacity", String(1 - hidden));
    },
    release(completed) {
      if (!completed) return;
      // The keyboard would cover half of the drawer.
      if (opens) shell.querySelector<HTMLElement>("textarea:focus")?.blur();
      if (opens && name === "nav") goBack();
      else setPane(opens ? name : "none");
    },
    end() {
      drawer.style.translate = "";
      tabs?.style.removeProperty("translate");
      shade?.style.removeProperty("opacity");
      setDraggedPane(undefined);
    },
  };
}

/** Follow the header's arrow. Only the list is at hand to be revealed, so for any other origin, the page slides away. */
function dragBack(shell: HTMLElement): Swipe | undefined {
  const main = partOf(shell, "main");
  return leadsToList() || !main ? dragDrawer(shell, "nav") : slideOut(main, "right", goBack);
}

/** Only the channel list slides back over its open channel. Home's rows look like the inbox's, where that swipe clears one. */
const isDrawerOfChannel = () => homeTab() === "communities" && parentTab() === "communities" && place().channel !== null;

export function enableSwipes(shell: HTMLElement): void {
  onSwipe(shell, (direction, target, startX) => {
    if (direction === "up" || direction === "down" || document.querySelector(OPEN)) return undefined;
    const right = direction === "right";
    if (narrow() && openPanel() === "inbox") return undefined;
    if (topPage() === "members") return right ? dragDrawer(shell, "members") : undefined;
    const panel = partOf(shell, "panel");
    if (panel?.contains(target)) return right && tight() ? slideOut(panel, direction, () => setPanel("none")) : undefined;
    if (isAtHome()) return !right && isDrawerOfChannel() ? dragDrawer(shell, "nav") : undefined;
    // A recording or a command's form stands in for the message box. A stray swipe must not interrupt it.
    const isComposing = shell.querySelector("main [hidden] [data-composer]");
    if (right) return narrow() && !isComposing ? dragBack(shell) : undefined;
    const reply = startX < innerWidth - EDGE_PX ? swipeToReply(target) : undefined;
    return reply ?? (tight() && !panel ? dragDrawer(shell, "members") : undefined);
  });
}
