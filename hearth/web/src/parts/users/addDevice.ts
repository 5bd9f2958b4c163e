// Opens "Add a device" from anywhere.
import { navigate } from "../../ui/router.ts";
import { draftOf } from "../shell/drafts.ts";

/** Whether the dialog is open. A draft survives a proof at a provider. */
export const addingDevice = draftOf("devices.adding", () => "");

export function addDevice(): void {
  addingDevice.set("open");
  navigate("/settings/sessions");
}
