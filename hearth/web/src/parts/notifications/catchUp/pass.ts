// One pass through the unread conversations: which one is shown, and how to undo each step.
import { batch, createMemo, createSignal } from "solid-js";
import { read, unread } from "../../../actions/messages/messages.ts";
import type { Id } from "../../../core/api/types.ts";
import { channels } from "../../../store/guilds/channels.ts";
import { hasNews, isNewIn, lastRead } from "../../../store/notifications/reads.ts";
import { keepInEntry } from "../../../ui/history/entries.ts";
import { placeName, unreadTimelines } from "../inbox/unreadChannels.ts";

interface Step {
  id: Id;
  name: string;
  result: "read" | "partial" | "skipped";
  /** The lowest ID that this step marked as read. */
  firstRead?: Id;
}

/** Start a pass. It shows each conversation once, and moves on only when told to, because somebody may be typing. */
export function createPass() {
  const [steps, setSteps] = createSignal<Step[]>([]);
  const [current, setCurrent] = createSignal(unreadTimelines()[0]?.id);
  const upcoming = createMemo(() => {
    const shown = new Set([current(), ...steps().map(({ id }) => id)]);
    return unreadTimelines().filter(({ id }) => !shown.has(id));
  });
  let isUndoing = false;
  keepInEntry(
    "catchUp.pass",
    () => ({ steps: steps(), current: current() }),
    (saved) => {
      setSteps(saved.steps);
      setCurrent(saved.current);
    },
  );

  /** Mark the conversation as read up to `seen`, if given, and show the next one. */
  function advance(seen?: Id): void {
    if (isUndoing) return;
    const channel = channels[current() ?? ""];
    batch(() => {
      if (channel) {
        const { id } = channel;
        const isMarked = isNewIn(channel, seen);
        const firstRead = isMarked ? String(BigInt(lastRead(channel)) + 1n) : undefined;
        if (isMarked) read(id, seen);
        const result = !hasNews(channel) ? "read" : isMarked ? "partial" : "skipped";
        setSteps([...steps(), { id, name: placeName(channel), result, firstRead }]);
      }
      setCurrent(upcoming()[0]?.id);
    });
  }

  /** Return to the previous conversation, and mark as unread what was unread there. */
  async function undo(): Promise<void> {
    const step = steps().at(-1);
    if (!step || isUndoing) return;
    isUndoing = true;
    try {
      if (step.firstRead && channels[step.id]) await unread({ id: step.firstRead, channel_id: step.id });
    } finally {
      isUndoing = false;
    }
    batch(() => {
      setSteps(steps().slice(0, -1));
      setCurrent(step.id);
    });
  }

  return { current, remaining: () => upcoming().length + 1, lastStep: () => steps().at(-1), advance, undo };
}
