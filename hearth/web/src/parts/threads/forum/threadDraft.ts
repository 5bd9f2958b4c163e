// A channel's unsaved settings for threads and posts. They outlast the dialog, and each Save in it sends them.
import type { Accessor } from "solid-js";
import { withListEdits } from "../../../core/api/edits.ts";
import type { Channel, Id } from "../../../core/api/types.ts";
import { ChannelFlag, type ThreadDefaults } from "../../../core/threads/threads.ts";
import { forums } from "../../../i18n/forums.ts";
import { draftOf } from "../../shell/drafts.ts";

/** The changed fields. `initialTags` are the forum's tags at the time of the last edit. */
type Stored = ThreadDefaults & { initialTags?: ThreadDefaults["available_tags"] };

export type ThreadDraft = ReturnType<typeof createThreadDraft>;

export function createThreadDraft(channelId: Id, channel: Accessor<Channel | undefined>) {
  const draft = draftOf(`${channelId}.threads`, () => "{}");
  const savedTags = (): NonNullable<ThreadDefaults["available_tags"]> => channel()?.available_tags ?? [];

  /** Return only the changed fields, because somebody else may have changed the rest, or other tags. */
  function edits(): ThreadDefaults {
    const { initialTags = [], ...fields } = JSON.parse(draft()) as Stored;
    if (!fields.available_tags) return fields;
    return { ...fields, available_tags: withListEdits(savedTags(), initialTags, fields.available_tags) };
  }

  function set(more: ThreadDefaults): void {
    const fields = { ...edits(), ...more };
    draft.set(JSON.stringify({ ...fields, initialTags: fields.available_tags && savedTags() } satisfies Stored));
  }

  const values = (): ThreadDefaults => ({ ...channel(), ...edits() });
  const namedTags = () => (values().available_tags ?? []).filter((tag) => tag.name.trim());
  const hasOpenTag = () => namedTags().some((tag) => !tag.moderated);
  const requiresTag = () => hasOpenTag() && Boolean((values().flags ?? 0) & ChannelFlag.REQUIRE_TAG);
  const flagsWith = (flag: number, on: boolean) => ((values().flags ?? 0) & ~flag) | (on ? flag : 0);

  /** Return the fields to send. Throw if two tags have the same name. */
  function changes(): ThreadDefaults {
    if (!edits().available_tags) return edits();
    const names = new Set(namedTags().map((tag) => tag.name.trim().toLowerCase()));
    if (names.size < namedTags().length) throw new Error(forums.settings.duplicate);
    return { ...edits(), available_tags: namedTags(), flags: flagsWith(ChannelFlag.REQUIRE_TAG, requiresTag()) };
  }

  return { values, set, hasOpenTag, requiresTag, flagsWith, changes, clear: () => draft.clear() };
}
