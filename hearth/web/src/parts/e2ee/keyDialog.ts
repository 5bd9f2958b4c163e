// The open dialog about the person's own DM key.
import { draftOf } from "../shell/drafts.ts";

export type KeyDialogKind = "setUp" | "save" | "older" | "replace" | "startOver" | "republish";

/** As a draft, it's open again after a proof at a provider. */
const draft = draftOf("security.dmKey", () => "");

export const keyDialog = () => draft() as KeyDialogKind | "";
export const openKeyDialog = (kind: KeyDialogKind): void => draft.set(kind);
export const closeKeyDialog = (): void => draft.clear();
