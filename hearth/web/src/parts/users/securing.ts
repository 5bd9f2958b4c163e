// Where "Secure my account" begins and ends.
import { navigate } from "../../ui/router.ts";
import { draftOf } from "../shell/drafts.ts";

export const DEVICES_PATH = "/settings/sessions";
export const REVIEW_PATH = "/settings/security/review";

/** Whether the dialog is open. As a draft, it's open again after a proof at a provider. */
export const securing = draftOf("security.secure", () => "");

export function beginSecuring(): void {
  navigate(DEVICES_PATH);
  securing.set("open");
}
