// Lets a test hide the page, and reports what its user could have seen. Playwright's pages always count as visible.
window.phone = {
  isHidden: false,

  setHidden(isHidden) {
    this.isHidden = isHidden;
    dispatchEvent(new Event(isHidden ? "blur" : "focus"));
    document.dispatchEvent(new Event("visibilitychange", { bubbles: true }));
    this.look();
  },

  look() {
    if (this.isHidden) return;
    for (const text of document.querySelectorAll("[data-timeline] [data-text]")) {
      if (text.wasSeen || !text.checkVisibility()) continue;
      text.wasSeen = true;
      reportSeen(text.textContent);
    }
  },
};

Object.defineProperties(document, {
  hidden: { get: () => phone.isHidden },
  visibilityState: { get: () => (phone.isHidden ? "hidden" : "visible") },
  hasFocus: { value: () => !phone.isHidden },
});
new MutationObserver(() => phone.look()).observe(document, { subtree: true, childList: true });
