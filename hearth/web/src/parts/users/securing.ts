// Where "Secure my account" begins and ends.
import { draftOf } from "../shell/drafts.ts";

export const REVIEW_PATH = "/settings/security/review";

/** Whether the dialog is open. As a draft, it's open again after a proof at a provider. */
export const securing = draftOf("security.secure", () => "");
