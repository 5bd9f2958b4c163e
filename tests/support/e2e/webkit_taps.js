// Makes Chromium as strict about taps as WebKit is. `webkitTaps` records what the page got.
(() => {
  const TAP_EVENTS = ["pointerup", "touchend", "mouseup", "click", "keydown", "submit"];
  const ACTIVATION_MS = 5000;
  const log = (window.webkitTaps = { refused: [], clipboard: "", wakeLocks: 0, hasKeyboard: false });

  let lastTap;
  const record = (event) => {
    // A tap's handler can cause further events, which end before it does.
    if (event.isTrusted && !isInTap()) lastTap = event;
  };
  for (const type of TAP_EVENTS) addEventListener(type, record, true);
  const isInTap = () => lastTap !== undefined && lastTap.eventPhase !== Event.NONE;
  const followsTap = () => lastTap !== undefined && performance.now() - lastTap.timeStamp < ACTIVATION_MS;

  const reject = () => Promise.reject(new DOMException("This needs a tap.", "NotAllowedError"));
  /** Call `refuse` instead of a method, unless `isAllowed` holds. */
  function guard(owner, name, isAllowed, refuse = reject) {
    const method = owner?.[name];
    if (!method) return;
    owner[name] = function (...args) {
      if (isAllowed(this, ...args)) return method.apply(this, args);
      log.refused.push(name);
      return refuse();
    };
  }

  if (navigator.clipboard) {
    navigator.clipboard.writeText = async (text) => void (log.clipboard = text);
    navigator.clipboard.write = async ([item]) => {
      log.clipboard = await (await item.getType(item.types[0])).text();
    };
  }
  guard(navigator.clipboard, "writeText", isInTap);
  guard(navigator.clipboard, "write", isInTap);
  guard(document, "execCommand", (_, command) => command !== "copy" || isInTap(), () => false);
  guard(window, "open", isInTap, () => null);
  guard(HTMLInputElement.prototype, "click", (input) => input.type !== "file" || isInTap(), () => {});
  guard(HTMLInputElement.prototype, "showPicker", isInTap, () => {});
  guard(HTMLVideoElement.prototype, "requestPictureInPicture", isInTap);
  guard(navigator, "share", followsTap);
  guard(window.Notification, "requestPermission", followsTap, async () => "denied");

  // A document needs a tap only for its first wake lock.
  let hadWakeLock = false;
  if (navigator.wakeLock) {
    navigator.wakeLock.request = async () => {
      hadWakeLock = true;
      log.wakeLocks += 1;
      return { released: false, release: async () => void (log.wakeLocks -= 1) };
    };
  }
  guard(navigator.wakeLock, "request", () => hadWakeLock || followsTap());

  // The keyboard opens for a focus during a tap, and stays while the focus moves between fields.
  const isField = (element) => element?.matches?.(":read-write") ?? false;
  addEventListener(
    "focusin",
    ({ target, relatedTarget }) => {
      const isTapped = target.matches?.(":active") ?? false;
      const keepsKeyboard = log.hasKeyboard && isField(relatedTarget);
      log.hasKeyboard = isField(target) && (isInTap() || isTapped || keepsKeyboard);
    },
    true,
  );
})();
