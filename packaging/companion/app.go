// The first run, the three ways to run, and the wiring between keys, games and servers.

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
)

const (
	trayCheckInterval = 2 * time.Second
	// How long the last requests may delay quitting.
	quitTimeout = time.Second
)

type app struct {
	ctx  context.Context
	quit context.CancelFunc

	input input
	games *games
	sound *streamSound
	// links is replaced, never changed.
	links       shared[[]*link]
	keysProblem shared[error]

	// A command holds commandLock, which guards the fields below it.
	commandLock sync.Mutex
	config      *config
	tokens      tokenStore
	stopKeys    func()

	running sync.WaitGroup
}

func newApp(settings *config, keys input) *app {
	a := &app{config: settings, input: keys, games: &games{}, stopKeys: func() {}}
	a.ctx, a.quit = context.WithCancel(context.Background())
	a.games.names.set(settings.GameNames)
	a.sound = startDesktopServices(a.ctx)
	a.running.Go(func() { a.games.run(a.ctx, a.sharesGames) })
	return a
}

// close ends the game status at once, and gives Discord its socket back.
func (a *app) close() {
	a.quit()
	finished, finish := context.WithCancel(context.Background())
	go func() {
		a.running.Wait()
		for _, link := range a.links.get() {
			link.stop()
		}
		finish()
	}()
	sleep(finished, quitTimeout)
}

func (a *app) sharesGames() bool {
	for _, link := range a.links.get() {
		if link.sharesGames.get() {
			return true
		}
	}
	return false
}

// loadTokens returns the number of servers that are usable.
func (a *app) loadTokens(ui ui) (loaded int) {
	a.tokens.prompt = ui.askHidden
	for i, server := range a.config.Servers {
		var err error
		if a.config.Servers[i].token, err = a.tokens.load(server); err != nil {
			ui.tell(fmt.Sprintf("Skipped %s: %v. Restart to retry, or pair again.", server.Origin, err))
		} else {
			loaded++
		}
	}
	return loaded
}

// openLinks connects to the servers that have no link yet.
func (a *app) openLinks() {
	links := slices.Clone(a.links.get())
	for _, server := range a.config.Servers {
		if !slices.ContainsFunc(links, func(l *link) bool { return l.origin == server.Origin }) {
			links = append(links, openLink(a.ctx, server, a.games.activity))
		}
	}
	a.links.set(links)
}

func (a *app) setUp(ui ui) error {
	a.loadTokens(ui)
	for len(a.config.Servers) == 0 {
		if err := a.pairServer(ui); err != nil {
			return err
		}
	}
	if a.input.hasKeys() {
		return nil
	}
	return a.input.chooseKeys(ui)
}

func (a *app) watchKeys() {
	a.keysProblem.set(nil)
	a.stopKeys = start(a.ctx, func(ctx context.Context) {
		err := a.input.watch(ctx, a.sendKey)
		// The key's real release would go unseen.
		a.sendKey(keyEvent{talk, false})
		if err == nil {
			return
		}
		a.keysProblem.set(err)
		if *background {
			a.quit()
		} else {
			report("The keys stopped working: %v. Restart Hearth Companion.", err)
		}
	})
}

func (a *app) sendKey(event keyEvent) {
	for _, link := range a.links.get() {
		link.sendKey(event)
	}
}

// serve runs until the user quits. `menu` gets a context that ends once the tray icon is shown.
func (a *app) serve(menu func(withoutTray context.Context)) {
	ctx, stop := signal.NotifyContext(a.ctx, os.Interrupt, syscall.SIGTERM)
	defer stop()
	a.openLinks()
	a.watchKeys()
	withoutTray, trayFound := context.WithCancel(ctx)
	defer trayFound()
	if !*noTray {
		a.running.Go(func() {
			// At login, the desktop's panel may start later.
			for !hasTray() {
				if !sleep(ctx, trayCheckInterval) {
					return
				}
			}
			trayFound()
			a.showTray()
		})
	}
	go menu(withoutTray)
	<-ctx.Done()
}

func (a *app) runInBackground() error {
	if len(a.config.Servers) == 0 || !a.input.hasKeys() {
		return errors.New("setup isn't finished. Start Hearth Companion once without --background")
	}
	if a.loadTokens(console{}) == 0 {
		return errors.New("no token is readable. Unlock your keyring, or pass the passphrase on standard input")
	}
	a.serve(func(context.Context) {})
	return a.keysProblem.get()
}

func (a *app) runOnDesktop() error {
	isFirstRun := len(a.config.Servers) == 0
	if err := a.setUp(dialogs{}); err != nil {
		return err
	}
	a.serve(func(withoutTray context.Context) {
		if sleep(withoutTray, time.Second) {
			a.showWindow(withoutTray)
		} else if isFirstRun {
			dialogs{}.tell("Hearth Companion is running. Its tray icon has the settings, such as game status.")
		}
	})
	return nil
}

// showWindow stands in for the tray on desktops without one. Closing the window quits.
func (a *app) showWindow(ctx context.Context) {
	for {
		err := a.browse(ctx, dialogs{}, chooseInDialog, "Leave this window open while you play.")
		if ctx.Err() != nil || errors.Is(err, errNoDialogs) {
			return
		} else if err != nil {
			a.quit()
			return
		}
	}
}

func (a *app) runInTerminal() error {
	if err := a.setUp(console{}); err != nil {
		return err
	}
	a.serve(func(context.Context) {
		defer a.quit()
		for {
			answer, err := console{}.ask("Leave this window open while you play. To change something, type a command and press Enter:\n" +
				"  keys    choose other keys\n  add     pair with a server\n  remove  forget a server\n" +
				"  menu    game status, stream sound and autostart\n  quit\n")
			if err != nil {
				return
			}
			switch strings.ToLower(answer) {
			case "keys":
				perform(console{}, a.exclusive(a.chooseKeys))
			case "add":
				perform(console{}, a.exclusive(a.addServer))
			case "remove":
				perform(console{}, a.exclusive(a.chooseServerToRemove))
			case "menu":
				_ = a.browse(a.ctx, console{}, console{}.choose, "What do you want to change?")
			case "quit":
				return
			}
		}
	})
	return nil
}
