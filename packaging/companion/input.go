// The actions that keys trigger, and the interface of their sources.

package main

import "context"

type action string

const (
	talk   action = "talk"
	mute   action = "mute"
	deafen action = "deafen"
)

var (
	actions = []action{talk, mute, deafen}
	labels  = map[action]string{talk: "Push to talk", mute: "Toggle mute", deafen: "Toggle deafen"}
)

type keyEvent struct {
	action action
	down   bool
}

type input interface {
	hasKeys() bool
	// chooseKeys asks the user for keys, and saves them.
	chooseKeys(ui) error
	// watch emits each change until ctx ends, which is not an error.
	watch(ctx context.Context, emit func(keyEvent)) error
}

// heldActions filters out auto-repeat.
type heldActions map[action]bool

func (h heldActions) set(action action, down bool, emit func(keyEvent)) {
	if h[action] != down {
		h[action] = down
		emit(keyEvent{action, down})
	}
}

func (h heldActions) releaseAll(emit func(keyEvent)) {
	for _, action := range actions {
		h.set(action, false, emit)
	}
}
