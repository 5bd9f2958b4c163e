// The commands that change settings, from the terminal or the tray.

package main

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"strings"
)

type command func(ui) error

func perform(ui ui, run command) {
	err := run(ui)
	if err != nil && !errors.Is(err, errCanceled) {
		report("%s", sentence(err))
		if ui != (console{}) {
			ui.tell(sentence(err))
		}
	}
}

// exclusive keeps a command from running while another one waits for an answer.
func (a *app) exclusive(run command) command {
	return func(ui ui) error {
		if !a.commandLock.TryLock() {
			return errors.New("Hearth Companion is waiting for an answer. Give it or cancel first")
		}
		defer a.commandLock.Unlock()
		return run(ui)
	}
}

func (a *app) chooseKeys(ui ui) error {
	a.stopKeys()
	defer a.watchKeys()
	return a.input.chooseKeys(ui)
}

func (a *app) addServer(ui ui) error {
	defer a.openLinks()
	return a.pairServer(ui)
}

func (a *app) pairServer(ui ui) error {
	text, err := ui.ask("In Hearth, open Settings > Voice and video, and choose \"Pair a remote\".\n" +
		"Paste the pairing link here and press Enter:")
	if errors.Is(err, io.EOF) {
		return errors.New("no pairing link was entered. Start Hearth Companion in a terminal")
	} else if err != nil || text == "" {
		return err
	}
	server, err := pair(text)
	if err != nil {
		ui.tell(fmt.Sprint("Pairing failed: ", err))
		return nil
	}
	fmt.Println("Paired with", server.Origin)
	if strings.HasPrefix(server.Origin, "http:") {
		ui.tell("This server doesn't use HTTPS, so others on the network could read the token.")
	}
	a.tokens.prompt = ui.askHidden
	if err := a.tokens.store(&server); err != nil {
		return fmt.Errorf("%w, so it wasn't saved. Pair again", err)
	}
	a.forget(server.Origin)
	a.config.Servers = append(a.config.Servers, server)
	return a.config.save()
}

func (a *app) forget(origin string) {
	a.config.remove(origin)
	var kept []*link
	for _, link := range a.links.get() {
		if link.origin == origin {
			go link.stop()
		} else {
			kept = append(kept, link)
		}
	}
	a.links.set(kept)
}

func (a *app) removeServer(ui ui, origin string) error {
	a.forget(origin)
	if err := a.config.save(); err != nil {
		return err
	}
	ui.tell("Removed. Also remove this remote in Hearth's voice settings.")
	return nil
}

func (a *app) chooseServerToRemove(ui ui) error {
	var origins []string
	for _, server := range a.config.Servers {
		origins = append(origins, server.Origin)
	}
	index, err := console{}.choose(a.ctx, "Which server?", origins)
	if err != nil {
		ui.tell("Nothing was removed.")
		return nil
	}
	return a.removeServer(ui, origins[index])
}

func (a *app) setGameStatus(link *link, on bool) error {
	if on {
		if err := link.checkActivityAccess(); err != nil {
			return err
		}
	}
	for i, server := range a.config.Servers {
		if server.Origin == link.origin {
			a.config.Servers[i].GameStatus = on
		}
	}
	link.sharesGames.set(on)
	return a.config.save()
}

// renameGame exists because games send an ID whose name only Discord knows.
func (a *app) renameGame(ui ui, clientID string) error {
	name, err := ui.ask("What is this game called? Enter nothing to use the program's name.")
	if err != nil {
		return err
	}
	names := map[string]string{}
	maps.Copy(names, a.config.GameNames)
	names[clientID] = plainText(name, maxActivityText)
	a.config.GameNames = names
	a.games.names.set(names)
	return a.config.save()
}
