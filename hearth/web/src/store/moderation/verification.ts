// The requirement that the person lacks for the verification level of the open community.
import { createStore } from "solid-js/store";
import type { Id } from "../../core/api/types.ts";

export type Requirement = "email" | "account_age" | "membership";

export const [unmet, setUnmet] = createStore<Record<Id, Requirement | undefined>>({});
