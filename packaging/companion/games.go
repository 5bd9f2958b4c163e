// Keeps track of the games that report their activity.

package main

import (
	"cmp"
	"context"
	"io"
	"slices"
	"sync"
	"time"
)

const listenCheckInterval = time.Second

type game struct {
	// clientID is the game's application ID at Discord.
	clientID string
	activity activity
}

type games struct {
	// names has the user's names by client ID. It is replaced, never changed.
	names   shared[map[string]string]
	problem shared[error]

	mutex sync.Mutex
	// connected is ordered from oldest to newest.
	connected []*shared[game]
}

// run accepts games only while `isWanted` is true. Otherwise, Discord's socket is left alone.
func (g *games) run(ctx context.Context, isWanted func() bool) {
	for sleep(ctx, activityCheckInterval) {
		if isWanted() {
			g.listen(ctx, isWanted)
		}
	}
}

func (g *games) listen(ctx context.Context, isWanted func() bool) {
	ctx, disconnectAll := context.WithCancel(ctx)
	defer disconnectAll()
	listener := gameListener{serve: func(conn io.ReadWriteCloser, pid int) {
		g.serve(ctx, conn, programName(commandLine(pid)))
	}}
	defer listener.close()
	defer g.problem.set(nil)
	for isWanted() {
		err := listener.claim()
		if previous := g.problem.set(err); previous == nil && err != nil {
			report("%s", sentence(err))
		} else if previous != nil && err == nil {
			report("Games can now report their status.")
		}
		if !sleep(ctx, listenCheckInterval) {
			return
		}
	}
}

func (g *games) serve(ctx context.Context, conn io.ReadWriteCloser, program string) {
	state := &shared[game]{}
	g.mutex.Lock()
	g.connected = append(g.connected, state)
	g.mutex.Unlock()

	session := rpcSession{game: newPeer(conn), program: program, state: state}
	session.run(ctx)

	g.mutex.Lock()
	defer g.mutex.Unlock()
	g.connected = slices.DeleteFunc(g.connected, func(other *shared[game]) bool { return other == state })
}

// current returns the newest game. A music or video player counts only if nothing is played.
func (g *games) current() (best game) {
	g.mutex.Lock()
	defer g.mutex.Unlock()
	for _, state := range g.connected {
		next := state.get()
		if next.activity.Name == "" {
			continue
		}
		if best.activity.Name == "" || best.activity.Type != playing || next.activity.Type == playing {
			best = next
		}
	}
	if best.activity.Name != "" {
		best.activity.Name = cmp.Or(g.names.get()[best.clientID], best.activity.Name)
	}
	return best
}

func (g *games) activity() activity { return g.current().activity }
