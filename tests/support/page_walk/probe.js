// Lets a test cut the gateway connection, navigate, and read what a page shows.
window.walk = {
  /** While true, new sockets fail. */
  offline: false,
  /** Whether the next RESUME names an unknown session, so that the page has to identify. */
  forgetSession: false,
  socket: null,
  hasFocus: false,

  disconnect(forgetSession) {
    Object.assign(this, { offline: true, forgetSession });
    this.socket.close(4000);
  },

  reconnect() {
    this.offline = false;
    dispatchEvent(new Event("online"));
  },

  go(path) {
    history.pushState(null, "", path);
    dispatchEvent(new PopStateEvent("popstate"));
  },

  closePanel() {
    document.querySelector('aside header button[aria-label^="Close"]')?.click();
  },

  lines() {
    for (const announcer of document.querySelectorAll("[data-announcer]")) announcer.style.display = "none";
    const links = [...document.querySelectorAll('nav a[href^="/channels"]')];
    const labels = links.map((link) => `${link.pathname} ${link.ariaLabel ?? link.textContent}`);
    return [location.pathname, document.title, ...labels, ...document.body.innerText.split("\n")];
  },
};

// The walk reads only text and layout, and painting its tall viewport is expensive.
document.adoptedStyleSheets = [new CSSStyleSheet()];
document.adoptedStyleSheets[0].replaceSync("body, dialog { opacity: 0 !important }");

window.WebSocket = class extends WebSocket {
  constructor(url) {
    super(url);
    walk.socket = this;
    if (walk.offline) this.close();
  }

  send(data) {
    walk.hasFocus ||= data.includes('"focus":');
    super.send(walk.forgetSession ? data.replace(/"session_id":"\w+"/, '"session_id":"0"') : data);
  }
};
