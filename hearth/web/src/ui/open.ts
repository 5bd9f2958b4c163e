// Whether something lies over the page.

/** Matches each dialog, menu and pop-up that is open. Tips, incoming calls, a call's pill and messages at the bottom do not count. */
export const OPEN = "dialog[open], [popover]:popover-open:not(.tip, [role=status], [data-ringing], [data-passive])";
