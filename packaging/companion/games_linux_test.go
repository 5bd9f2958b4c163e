package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"
)

const (
	discordReady = `{"cmd": "DISPATCH", "evt": "READY", "data": {"user": {"username": "from Discord"}}}`
	setLevel     = `{"cmd": "SET_ACTIVITY", "nonce": "1", "args": {"activity": {"name": "Chess", "details": "Level 3"}}}`
	authorize    = `{"cmd": "AUTHORIZE", "nonce": "2"}`
)

func eventually(t *testing.T, condition func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !condition(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("the condition never held")
		}
	}
}

func expectFrame(t *testing.T, from peer, text string) {
	t.Helper()
	if got := receive(t, from.received); !strings.Contains(string(got.body), text) {
		t.Fatalf("got %s, want %s", got.body, text)
	}
}

// startDiscord takes the first free socket, and removes that name when it quits.
func startDiscord(t *testing.T) (listener net.Listener, games chan peer) {
	for slot := 0; listener == nil; slot++ {
		listener, _ = net.Listen("unix", socketPath(slot))
	}
	return listener, serveAsDiscord(t, listener)
}

func serveAsDiscord(t *testing.T, listener net.Listener) chan peer {
	t.Cleanup(func() { listener.Close() })
	games := make(chan peer, 10)
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			game := newPeer(conn)
			if _, ok := <-game.received; ok {
				game.send(frame{opFrame, []byte(discordReady)})
				games <- game
			}
		}
	}()
	return games
}

func startGames(t *testing.T) (*games, func()) {
	g := &games{}
	stop := start(t.Context(), func(ctx context.Context) { g.listen(ctx, func() bool { return true }) })
	t.Cleanup(stop)
	return g, stop
}

func connectGame(t *testing.T) peer {
	var conn net.Conn
	eventually(t, func() bool {
		conn, _ = net.Dial("unix", socketPath(0))
		return conn != nil
	})
	game := newPeer(conn)
	game.send(frame{opHandshake, []byte(`{"v": 1, "client_id": "7"}`)})
	return game
}

func socketNames() string {
	paths, _ := filepath.Glob(runtimePath("*-ipc-*"))
	return strings.ReplaceAll(fmt.Sprint(paths), runtimePath("")+"/", "")
}

func usePrivateSockets(t *testing.T) {
	dir, err := os.MkdirTemp("", "") // A test's own directory is too long for a socket.
	check(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	t.Setenv("XDG_RUNTIME_DIR", dir)
}

func TestAGameReachesBothWhenDiscordStartsFirst(t *testing.T) {
	usePrivateSockets(t)
	_, atDiscord := startDiscord(t)
	g, stop := startGames(t)
	eventually(t, func() bool { return socketNames() == "[discord-ipc-0 hearth-moved-ipc-0]" })
	game := connectGame(t)
	expectFrame(t, game, "from Discord")
	discord := receive(t, atDiscord)
	game.send(frame{opFrame, []byte(setLevel)})
	expectFrame(t, game, "Level 3")
	expectFrame(t, discord, "Level 3")
	equal(t, g.activity(), activity{Name: "Chess", Details: "Level 3"})

	// The game gets one response to each request.
	discord.send(frame{opFrame, []byte(setLevel)})
	game.send(frame{opFrame, []byte(authorize)})
	expectFrame(t, discord, "AUTHORIZE")
	discord.send(frame{opFrame, []byte(`{"cmd": "AUTHORIZE", "data": "allowed"}`)})
	expectFrame(t, game, "allowed")

	stop()
	equal(t, socketNames(), "[discord-ipc-0]")
	expectFrame(t, connectGame(t), "from Discord")
}

func TestDiscordStartsAndQuitsDuringAGame(t *testing.T) {
	usePrivateSockets(t)
	g, _ := startGames(t)
	game := connectGame(t)
	expectFrame(t, game, `"username":"player"`)
	for request, response := range map[string]string{
		setLevel: "Level 3", authorize: "ERROR", `{"cmd": "SUBSCRIBE", "evt": "ACTIVITY_JOIN"}`: `"data":{"evt":"ACTIVITY_JOIN"}`,
	} {
		game.send(frame{opFrame, []byte(request)})
		expectFrame(t, game, response)
	}

	listener, atDiscord := startDiscord(t)
	discord := receive(t, atDiscord)
	expectFrame(t, discord, "Level 3")
	equal(t, socketNames(), "[discord-ipc-0 hearth-moved-ipc-0]")
	listener.Close()
	discord.close()
	game.send(frame{opPing, []byte("still here")})
	expectFrame(t, game, "still here")

	// A Discord that had the first name removes it when it quits.
	check(t, os.Remove(socketPath(0)))
	player := connectGame(t)
	player.send(frame{opFrame, []byte(`{"cmd": "SET_ACTIVITY", "args": {"activity": {"name": "Radio", "type": 2}}}`)})
	expectFrame(t, player, "READY")
	expectFrame(t, player, "Radio")
	equal(t, g.activity().Name, "Chess")
	game.close()
	eventually(t, func() bool { return g.activity().Name == "Radio" })
	player.send(frame{opFrame, []byte("not JSON")})
	eventually(t, func() bool { return g.activity() == activity{} })
}

func TestACrashLeavesDiscordItsSocketAndItsLink(t *testing.T) {
	usePrivateSockets(t)
	startDiscord(t)
	check(t, os.Symlink("app/com.discordapp.Discord/discord-ipc-0", socketPath(1)))
	crashing := gameListener{serve: func(conn io.ReadWriteCloser, _ int) { conn.Close() }}
	check(t, crashing.claim())
	equal(t, restoreAbandonedSockets(), false)
	equal(t, (&gameListener{}).claim() != nil, true)
	crashing.stopListening()
	crashing.lock.Close()

	equal(t, restoreAbandonedSockets(), true)
	equal(t, socketNames(), "[discord-ipc-0 discord-ipc-1]")
	expectFrame(t, connectGame(t), "from Discord")
}

func TestGamesReachASandboxedDiscord(t *testing.T) {
	for index, socket := range []string{
		"app/com.discordapp.DiscordCanary/discord-ipc-0",
		".flatpak/dev.vencord.Vesktop/xdg-run/discord-ipc-0",
		"snap.discord-canary/discord-ipc-1",
	} {
		t.Run(strconv.Itoa(index), func(t *testing.T) {
			usePrivateSockets(t)
			// A link for sandboxed games leads back to the companion, and must not end the search.
			link := runtimePath("app/com.discordapp.Discord/discord-ipc-0")
			check(t, os.MkdirAll(filepath.Dir(link), 0o700))
			check(t, os.Symlink(socketPath(0), link))
			check(t, os.MkdirAll(filepath.Dir(runtimePath(socket)), 0o700))
			listener, err := net.Listen("unix", runtimePath(socket))
			check(t, err)
			serveAsDiscord(t, listener)
			startGames(t)
			expectFrame(t, connectGame(t), "from Discord")
		})
	}
}

func TestABridgeForFlatpakCausesNoLoop(t *testing.T) {
	usePrivateSockets(t)
	bridge := runtimePath("app/com.discordapp.Discord")
	check(t, os.MkdirAll(bridge, 0o700))
	check(t, os.Symlink(socketPath(0), bridge+"/discord-ipc-0"))
	g, _ := startGames(t)
	game := connectGame(t)
	expectFrame(t, game, `"username":"player"`)
	eventually(t, func() bool {
		g.mutex.Lock()
		defer g.mutex.Unlock()
		return len(g.connected) == 1
	})
}
