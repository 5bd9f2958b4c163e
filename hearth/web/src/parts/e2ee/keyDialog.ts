// The open dialog about the person's own DM key.
import { hasCurrentKey } from "../../store/e2ee/conversations.ts";
import { draftOf } from "../shell/drafts.ts";

export type KeyDialogKind = "setUp" | "save" | "older" | "replace" | "startOver" | "republish";

/** As a draft, it's open again after a proof at a provider. */
const draft = draftOf("security.dmKey", () => "");

export const keyDialog = () => draft() as KeyDialogKind | "";
export const openKeyDialog = (kind: KeyDialogKind): void => draft.set(kind);
export const closeKeyDialog = (): void => draft.clear();

/** A device that lacks the current key can only start over. */
export const replacingDialog = (): KeyDialogKind => (hasCurrentKey() ? "replace" : "startOver");
