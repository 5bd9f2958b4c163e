// Lets keyboard shortcuts scroll the timelines on screen.
import type { Id } from "../../../core/api/types.ts";

interface TimelineControls {
  scrollPage: (step: 1 | -1) => void;
  jumpToPresent: () => Promise<void>;
  jumpToUnread: () => Promise<void>;
}

export const timelines = new Map<Id, TimelineControls>();
