// Where the page stores its values.

/** Whether this is a guest's page. It shares nothing with an account that is logged in to the same browser. */
export const isGuestPage = globalThis.location?.pathname?.startsWith("/guest/") ?? false;

/** Return the page's storage. A guest's survives a reload, and ends with the tab. */
export const storage = (): Storage => (isGuestPage ? sessionStorage : localStorage);
