// Performs the steps of screens.py. Playwright's locators would add their own work to the page's.
{
  const CONTROLS = "button, a, label, [role=menuitem], [role=option]";
  const LAYERS = "dialog[open], [role=dialog], [role=menu]";
  /** A page has settled when nothing has loaded or changed for this long. */
  const QUIET_MS = 120;
  const TIMEOUT_MS = 20_000;

  let changedAt = 0;
  let requests = 0;
  const noteChange = () => (changedAt = performance.now());
  new MutationObserver(noteChange).observe(document, { childList: true, subtree: true });
  const send = fetch;
  window.fetch = (...args) => {
    requests++;
    const response = send(...args);
    const finish = () => {
      requests--;
      noteChange();
    };
    response.then((answer) => answer.clone().blob()).then(finish, finish);
    return response;
  };

  const pause = (ms) => new Promise((done) => setTimeout(done, ms));

  async function until(get, what) {
    const deadline = performance.now() + TIMEOUT_MS;
    while (performance.now() < deadline) {
      const found = get();
      if (found) return found;
      await pause(40);
    }
    throw new Error(`Timed out waiting for ${what}`);
  }

  async function settle() {
    await new Promise(requestAnimationFrame);
    noteChange();
    await until(() => !requests && performance.now() - changedAt > QUIET_MS, "the page to settle");
  }

  const shown = (selector, parent = document) => [...parent.querySelectorAll(selector)].filter((one) => one.checkVisibility());

  /** Return the first control of the top layer whose label starts with the pattern. */
  function findControl(pattern) {
    const label = new RegExp(`^${pattern}`);
    return shown(CONTROLS, shown(LAYERS).at(-1)).find((one) => label.test(one.ariaLabel ?? one.textContent.trim()));
  }

  function type(field, text) {
    field.value = text;
    field.dispatchEvent(new InputEvent("input", { bubbles: true, inputType: "insertText" }));
  }

  /** Each action finds its target, and returns the function that acts on it. */
  const ACTIONS = {
    go: (path) => () => {
      history.pushState({ index: history.state.index + 1 }, "", path);
      dispatchEvent(new PopStateEvent("popstate"));
    },
    async click(label) {
      if (!findControl(label) && shown("[role=menu]").length) findControl("More")?.click();
      const control = await until(() => findControl(label), label);
      return () => control.click();
    },
    async press(selector) {
      const control = await until(() => shown(selector)[0], selector);
      return () => control.click();
    },
    async menu(selector) {
      const target = await until(() => shown(selector).at(-1), selector);
      return () => target.dispatchEvent(new MouseEvent("contextmenu", { bubbles: true, cancelable: true, button: 2 }));
    },
    async write(text) {
      const field = await until(() => shown("dialog input")[0] ?? shown("[data-composer]")[0], "a field");
      field.focus();
      return () => type(field, text);
    },
  };

  /** Close what a screen has opened, and empty the message box. */
  async function close() {
    for (const field of shown("[data-composer]")) type(field, "");
    shown("[data-page-name=panel] header button[aria-label^=Close]")[0]?.click();
    await until(() => {
      const layer = shown(LAYERS).at(-1);
      layer?.dispatchEvent(new KeyboardEvent("keydown", { key: "Escape", bubbles: true, cancelable: true }));
      layer?.requestClose?.();
      return !layer && !document.documentElement.hasAttribute("data-leaving");
    }, "the screen to close");
  }

  /** Open a screen, and mark the start and the end of its last step in the trace. */
  window.openScreen = async (name, steps) => {
    for (const [index, [action, argument]] of steps.entries()) {
      const isLast = index === steps.length - 1;
      if (!isLast && action === "go" && argument === location.pathname) continue;
      const act = await ACTIONS[action](argument);
      // The search for the target must not count as a part of the step's task.
      await pause(0);
      if (isLast) performance.mark(`start ${name}`);
      act();
      // The browser compiles a chunk without any sign in the page.
      if (isLast && name.includes("dialog ")) await until(() => document.querySelector(LAYERS), "the dialog");
      await settle();
    }
    performance.mark(`end ${name}`);
    await pause(0);
    await close();
  };
}
