// The traffic with one server: keys, the call's state and the game status.

package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"
)

const (
	// The server forgets a state after 8 seconds without a request.
	callPollInterval   = 2 * time.Second
	noCallPollInterval = 5 * time.Second
	// Roughly how long the browser takes to report a change.
	reportDelay = 400 * time.Millisecond

	// Pages drop an activity after 25 seconds without a repeat.
	activityRepeatInterval = 10 * time.Second
	// The server accepts 10 activities in 20 seconds.
	minActivityGap        = 2500 * time.Millisecond
	activityCheckInterval = 500 * time.Millisecond
)

type callStatus struct {
	InCall   bool `json:"in_call"`
	Muted    bool `json:"self_mute"`
	Deafened bool `json:"self_deaf"`
}

func (c callStatus) describe() string {
	switch {
	case !c.InCall:
		return "Not in a call"
	case c.Deafened:
		return "In a call, deafened"
	case c.Muted:
		return "In a call, muted"
	}
	return "In a call"
}

type link struct {
	origin      string
	sender      *sender
	sharesGames shared[bool]
	stop        func()

	ctx         context.Context
	call        shared[callStatus]
	callChanges chan struct{}
	polling     sync.Once
}

// openLink starts sending. Without a token, the link only lists its server in the menu.
func openLink(ctx context.Context, server server, game func() activity) *link {
	ctx, cancel := context.WithCancel(ctx)
	l := &link{origin: server.Origin, ctx: ctx, callChanges: make(chan struct{}, 1), stop: cancel}
	l.sender = newSender(newClient(server.Origin, server.CA), server.token)
	if server.token == "" {
		l.sender.status.set("skipped")
		cancel()
		return l
	}
	l.sharesGames.set(server.GameStatus)
	var running sync.WaitGroup
	running.Go(func() { l.sender.run(ctx) })
	running.Go(func() { l.shareActivity(game) })
	l.stop = func() {
		cancel()
		running.Wait()
	}
	return l
}

func (l *link) host() string {
	_, host, _ := strings.Cut(l.origin, "://")
	return host
}

func (l *link) sendKey(event keyEvent) {
	select {
	case l.sender.events <- event:
	case <-l.ctx.Done():
	}
	if event.action != talk {
		l.expectCallChange()
	}
}

// setButton names the wanted state, because a toggle would unmute one of two calls.
func (l *link) setButton(button action, on bool) {
	signal := string(button)
	if !on {
		signal = "un" + signal
	}
	l.sendSignal(signal)
	l.expectCallChange()
}

func (l *link) sendSignal(signal string) {
	select {
	case l.sender.signals <- signal:
	case <-l.ctx.Done():
	}
}

func (l *link) expectCallChange() {
	select {
	case l.callChanges <- struct{}{}:
	default:
	}
}

// watchCall returns the last known state. Polling begins with the first use, so only a tray causes it.
func (l *link) watchCall() callStatus {
	l.polling.Do(func() { go l.pollCall() })
	return l.call.get()
}

func (l *link) pollCall() {
	// The first request only prompts the browser to report.
	l.expectCallChange()
	for l.ctx.Err() == nil {
		var call callStatus
		err := l.sender.client.post("/voice/remote-status", map[string]any{"token": l.sender.token}, &call)
		l.call.set(call)
		if hasCode(err, unknownVoiceRemote) {
			l.sendSignal("ping") // The sender then reports it.
			return
		}
		interval := noCallPollInterval
		if call.InCall {
			interval = callPollInterval
		}
		select {
		case <-l.callChanges:
			sleep(l.ctx, reportDelay)
		case <-time.After(interval):
		case <-l.ctx.Done():
		}
	}
}

func (l *link) sendActivity(game activity) error {
	body := map[string]any{"token": l.sender.token}
	if game != (activity{}) {
		body["activity"] = game
	}
	return l.sender.client.post("/voice/remote-activity", body, nil)
}

// checkActivityAccess asks the server whether this pairing may show games.
func (l *link) checkActivityAccess() error {
	err := l.sendActivity(activity{})
	var rejection apiError
	switch {
	case err == nil:
		return nil
	case hasCode(err, missingAccess), hasCode(err, unknownVoiceRemote):
		return fmt.Errorf("this pairing can't show a game status. Pair with %s again", l.host())
	case errors.As(err, &rejection) && rejection.status == http.StatusNotFound:
		return fmt.Errorf("%s is too old to show a game status. Ask its operator to upgrade Hearth", l.host())
	}
	return fmt.Errorf("can't reach %s (%w). Try again later", l.host(), err)
}

// shareActivity sends one request at a time, so that an old activity never overtakes a new one.
func (l *link) shareActivity(game func() activity) {
	var sent activity
	var sentAt time.Time
	for sleep(l.ctx, activityCheckInterval) {
		var wanted activity
		if l.sharesGames.get() {
			wanted = game()
		}
		isChangeDue := wanted != sent && time.Since(sentAt) >= minActivityGap
		isRepeatDue := wanted != (activity{}) && time.Since(sentAt) >= activityRepeatInterval
		if !isChangeDue && !isRepeatDue {
			continue
		}
		sent = wanted
		sentAt = time.Now()
		// A repeat or the expiry makes up for a lost request.
		if err := l.sendActivity(wanted); hasCode(err, unknownVoiceRemote) {
			return
		}
	}
	if sent != (activity{}) {
		_ = l.sendActivity(activity{})
	}
}
