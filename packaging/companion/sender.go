// Turns key events into one server's signals.

package main

import (
	"context"
	"errors"
	"time"
)

const (
	// The browser closes the microphone after three missed repeats.
	repeatInterval = 500 * time.Millisecond
	// Pings keep a connection open and the clock estimate fresh.
	pingInterval  = 20 * time.Second
	retryInterval = 3 * time.Second
	// Tunnels count requests, so pings become rare while no key is used.
	idleAfter        = 15 * time.Minute
	idlePingInterval = 30 * time.Minute
	// A longer gap between ticks means that the computer has slept, or that its clock was set.
	maxTickGap = 10 * time.Second

	connected = "connected"
)

type receipt struct {
	TimeMs  int64 `json:"time_ms"`
	OnTime  bool  `json:"on_time"`
	signal  string
	started time.Time
	sentMs  int64
	err     error
}

// A sender never waits for the network, and never queues a signal for later.
type sender struct {
	client   client
	token    string
	events   chan keyEvent
	signals  chan string
	receipts chan receipt

	// The server's clock was serverMs at syncedAt.
	serverMs   int64
	syncedAt   time.Time
	lastSentMs int64

	held     bool
	lastKey  time.Time
	lastTick time.Time
	nextPing time.Time
	status   shared[string]
	revoked  bool
}

func newSender(client client, token string) *sender {
	now := time.Now()
	return &sender{
		client: client, token: token, events: make(chan keyEvent), signals: make(chan string), receipts: make(chan receipt),
		serverMs: now.UnixMilli(), syncedAt: now, lastKey: now, lastTick: now,
	}
}

func (s *sender) run(ctx context.Context) {
	ticker := time.NewTicker(repeatInterval)
	defer ticker.Stop()
	s.send(ctx, "ping")
	for {
		select {
		case <-ctx.Done():
			if s.held {
				s.send(ctx, "release")
			}
			return
		case event := <-s.events:
			switch {
			case event.action == talk && event.down:
				s.held = true
				s.send(ctx, "press")
			case event.action == talk && s.held:
				s.held = false
				s.send(ctx, "release")
			case event.down:
				s.send(ctx, "toggle_"+string(event.action))
			}
		case signal := <-s.signals:
			s.send(ctx, signal)
		case <-ticker.C:
			s.tick(ctx)
		case result := <-s.receipts:
			s.record(result)
		}
	}
}

func (s *sender) tick(ctx context.Context) {
	now := time.Now()
	gap := now.Round(0).Sub(s.lastTick).Abs() // Round(0) selects the wall clock.
	s.lastTick = now
	switch {
	case gap > maxTickGap:
		// The key's release may be lost, and a dead connection would swallow the next signal.
		s.held = false
		s.client.http.CloseIdleConnections()
		s.send(ctx, "ping")
	case s.held:
		s.send(ctx, "press")
	case now.After(s.nextPing):
		s.send(ctx, "ping")
	}
}

// serverTimeMs uses the wall clock, because the monotonic one stops while the computer sleeps.
func (s *sender) serverTimeMs() int64 {
	return s.serverMs + time.Now().UnixMilli() - s.syncedAt.UnixMilli()
}

func (s *sender) send(ctx context.Context, signal string) {
	if s.revoked {
		return
	}
	result := receipt{signal: signal, started: time.Now()}
	s.nextPing = result.started.Add(pingInterval)
	if signal != "ping" {
		s.lastKey = result.started
	} else if s.isIdle() {
		s.nextPing = result.started.Add(idlePingInterval)
	}
	s.lastSentMs = max(s.lastSentMs+1, s.serverTimeMs())
	result.sentMs = s.lastSentMs
	body := map[string]any{"token": s.token, "action": signal, "sent_at_ms": s.lastSentMs}
	go func() {
		result.err = s.client.post("/voice/remote-signals", body, &result)
		select {
		case s.receipts <- result:
		case <-ctx.Done():
		}
	}()
}

func (s *sender) isIdle() bool { return time.Since(s.lastKey) > idleAfter }

func (s *sender) record(result receipt) {
	if s.revoked {
		return
	}
	if result.err != nil || (time.Since(result.started) > repeatInterval && !s.isIdle()) {
		s.nextPing = time.Now().Add(retryInterval) // A slow response makes a poor clock estimate.
	}
	var rejection apiError
	switch {
	case errors.As(result.err, &rejection) && rejection.Code == unknownVoiceRemote:
		s.revoked = true
		s.setStatus("no longer paired", ". Pair again")
	case result.err != nil:
		if rejection.status == 0 {
			s.client.http.CloseIdleConnections() // After a network change, they are dead too.
		}
		s.setStatus("not connected, retrying", " ("+result.err.Error()+")")
	default:
		// Only a response that contradicts the estimate replaces it.
		if result.TimeMs < result.sentMs || result.TimeMs > s.serverTimeMs() {
			s.serverMs, s.syncedAt = result.TimeMs, time.Now()
		}
		if !result.OnTime {
			s.lastSentMs = 0
		}
		if result.OnTime || result.signal == "ping" {
			s.setStatus(connected, "")
		} else {
			s.setStatus("a key press arrived too late", "")
		}
	}
}

func (s *sender) setStatus(status, detail string) {
	if s.status.set(status) != status {
		report("%s: %s%s.", s.client.origin, status, detail)
	}
}
