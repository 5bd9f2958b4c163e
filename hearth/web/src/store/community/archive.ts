// Tells when the user's choices for public archives must be fetched again.
import { createSignal } from "solid-js";
import { addStore } from "../index.ts";

const [consentVersion, setVersion] = createSignal(1);
export { consentVersion };

const invalidate = () => setVersion((version) => version + 1);
addStore({ reducers: { READY: invalidate, ARCHIVE_CONSENT_UPDATE: invalidate } });
