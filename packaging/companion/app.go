// The first run, the menu, and the wiring between keys and servers.

package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
)

type app struct {
	config *config
	input  input
	tokens *tokenStore
}

// loadTokens returns the number of servers that are usable.
func (a app) loadTokens() (loaded int) {
	for i, server := range a.config.Servers {
		token, err := a.tokens.load(server)
		if err != nil {
			fmt.Printf("Skipped %s: %v. Restart to retry, or pair again.\n", server.Origin, err)
			continue
		}
		a.config.Servers[i].token = token
		loaded++
	}
	return loaded
}

// relay sends the keys to all servers until ctx ends or the keys become unreadable.
func (a app) relay(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	var senders []*sender
	for _, server := range a.config.Servers {
		if server.token == "" {
			continue
		}
		sender := newSender(newClient(server.Origin, server.CA), server.token)
		senders = append(senders, sender)
		running.Go(func() { sender.run(ctx) })
	}
	return a.input.watch(ctx, func(event keyEvent) {
		for _, sender := range senders {
			select {
			case sender.events <- event:
			case <-ctx.Done():
			}
		}
	})
}

func (a app) runInBackground() error {
	if len(a.config.Servers) == 0 || !a.input.hasKeys() {
		return errors.New("setup isn't finished. Start Hearth Companion once without --background")
	}
	if a.loadTokens() == 0 {
		return errors.New("no token is readable. Unlock your keyring, or pass the passphrase on standard input")
	}
	return a.relay(context.Background())
}

func (a app) runMenu() error {
	a.loadTokens()
	for len(a.config.Servers) == 0 {
		if err := a.addServer(); err != nil {
			return err
		}
	}
	if !a.input.hasKeys() {
		if err := a.input.chooseKeys(); err != nil {
			return err
		}
	}
	for {
		ctx, stop := context.WithCancel(context.Background())
		var running sync.WaitGroup
		running.Go(func() {
			if err := a.relay(ctx); err != nil {
				report("The keys stopped working: %v. Restart Hearth Companion.", err)
			}
		})
		command := a.readCommand()
		stop()
		running.Wait()
		if command == nil {
			return nil
		}
		if err := command(); err != nil {
			return err
		}
	}
}

// readCommand returns nil to quit. It skips other input, so that a stray Enter doesn't interrupt the keys.
func (a app) readCommand() func() error {
	commands := map[string]func() error{"add": a.addServer, "remove": a.removeServer, "keys": a.input.chooseKeys, "quit": nil}
	for {
		answer, err := prompt("\nLeave this window open while you play. To change something, type a command and press Enter:\n" +
			"  keys    choose other keys\n  add     pair with a server\n  remove  forget a server\n  quit\n")
		if command, known := commands[strings.ToLower(answer)]; known || err != nil {
			return command
		}
	}
}

func (a app) addServer() error {
	link, err := prompt("\nIn Hearth, open Settings > Voice and video, and choose \"Pair a remote\".\n" +
		"Paste the pairing link here and press Enter:")
	if err != nil {
		return errors.New("no pairing link was entered. Start Hearth Companion in a terminal")
	}
	if link == "" {
		return nil
	}
	server, err := pair(link)
	if err != nil {
		fmt.Println("Pairing failed:", err)
		return nil
	}
	fmt.Println("Paired with", server.Origin)
	if strings.HasPrefix(server.Origin, "http:") {
		fmt.Println("This server doesn't use HTTPS, so others on the network could read the token.")
	}
	if err := a.tokens.store(&server); err != nil {
		return fmt.Errorf("%w, so it wasn't saved. Pair again", err)
	}
	a.config.remove(server.Origin)
	a.config.Servers = append(a.config.Servers, server)
	return a.config.save()
}

func (a app) removeServer() error {
	for i, server := range a.config.Servers {
		fmt.Printf("  %d  %s\n", i+1, server.Origin)
	}
	answer, _ := prompt("Type the server's number and press Enter:")
	number, err := strconv.Atoi(answer)
	if err != nil || number < 1 || number > len(a.config.Servers) {
		fmt.Println("Nothing was removed.")
		return nil
	}
	a.config.remove(a.config.Servers[number-1].Origin)
	fmt.Println("Removed. Also remove this remote in Hearth's voice settings.")
	return a.config.save()
}
