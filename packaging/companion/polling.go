// Watches keys by polling. Unlike a hook or a grab, polling can't miss a release or take a key from a game.

package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
)

const pollInterval = 10 * time.Millisecond

// A key is a platform's code for a physical key or a mouse button.
type key uint16

type keyboard interface {
	// pressed returns those of keys that are down.
	pressed(keys []key) ([]key, error)
	// bindable returns every key and mouse button except the primary buttons and the wheel.
	bindable() []key
	name(key) string
}

type poller struct {
	keyboard keyboard
	config   *config
}

func (p poller) hasKeys() bool { return p.config.Keys != nil }

func (p poller) watch(ctx context.Context, emit func(keyEvent)) error {
	var chosen []key
	for _, action := range actions {
		chosen = append(chosen, p.config.Keys[action]...)
		report("%s: %s", labels[action], p.describe(p.config.Keys[action]))
	}
	for held := (heldActions{}); ctx.Err() == nil; time.Sleep(pollInterval) {
		// If the display hangs, the senders must not keep repeating a press.
		released := make(chan struct{})
		watchdog := time.AfterFunc(repeatInterval, func() {
			held.set(talk, false, emit)
			close(released)
		})
		down, err := p.keyboard.pressed(chosen)
		if !watchdog.Stop() {
			<-released
		}
		if err != nil {
			return err
		}
		for _, action := range actions {
			held.set(action, includes(down, p.config.Keys[action]), emit)
		}
	}
	return nil
}

// includes reports whether a whole combination is down. Other keys, such as Shift, don't matter.
func includes(down, combination []key) bool {
	return len(combination) > 0 && len(without(combination, down)) == 0
}

func without(keys, others []key) []key {
	return slices.DeleteFunc(slices.Clone(keys), func(k key) bool { return slices.Contains(others, k) })
}

func (p poller) chooseKeys(ui ui) error {
	defer hideTyping()()
	hint := ""
	chosen := map[action][]key{}
	for remaining := actions; len(remaining) > 0; {
		combination, err := p.capture(ui, hint+labels[remaining[0]]+": press a key, a combination or a mouse button. Esc skips.")
		if err != nil {
			return err
		}
		if slices.ContainsFunc(actions, func(other action) bool {
			return includes(combination, chosen[other]) || includes(chosen[other], combination)
		}) {
			hint = "That would trigger two actions at once. Choose another key.\n\n"
			continue
		}
		hint = labels[remaining[0]] + ": " + p.describe(combination) + "\n\n"
		chosen[remaining[0]], remaining = combination, remaining[1:]
	}
	p.config.Keys = chosen
	return p.config.save()
}

// capture returns the next combination, or nil for Esc or a closed dialog. Nothing else looks at all keys.
func (p poller) capture(ui ui, instruction string) ([]key, error) {
	all := p.keyboard.bindable()
	// Enter may still be down from the last prompt.
	stale, err := p.keyboard.pressed(all)
	if err != nil {
		return nil, err
	}
	ctx, hide := context.WithCancel(context.Background())
	defer hide()
	dismissed := ui.show(ctx, instruction)
	var combination []key
	for ; ; time.Sleep(pollInterval) {
		down, err := p.keyboard.pressed(all)
		if err != nil {
			return nil, err
		}
		fresh := without(down, stale)
		stale = without(down, fresh)
		if len(fresh) > len(combination) {
			if combination == nil {
				fmt.Println("  Got it. Now let go.")
			}
			added := without(fresh, combination)
			combination = append(without(fresh, added), added...) // Shows as Ctrl + M, not M + Ctrl.
		} else if len(fresh) == 0 && slices.Contains(combination, escapeKey) {
			return nil, nil
		} else if len(fresh) == 0 && len(combination) > 0 {
			return combination, nil
		}
		select {
		case <-dismissed:
			// A key such as Space closes the dialog, but it still counts.
			if combination == nil {
				return nil, nil
			}
		default:
		}
	}
}

func (p poller) describe(combination []key) string {
	if len(combination) == 0 {
		return "no key"
	}
	var names []string
	for _, k := range combination {
		names = append(names, p.keyboard.name(k))
	}
	return strings.Join(names, " + ")
}
