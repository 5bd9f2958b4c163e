// The socket that games look for on Linux.
//
// A game uses only one socket, and libraries differ in which. So Discord's sockets are renamed
// while this program listens, and it relays to them.

package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const socketSlots = 10

func runtimePath(name string) string {
	return filepath.Join(cmp.Or(os.Getenv("XDG_RUNTIME_DIR"), os.TempDir()), name)
}

func socketPath(slot int) string { return runtimePath(fmt.Sprint("discord-ipc-", slot)) }

func movedSocketPath(slot int) string { return runtimePath(fmt.Sprint("hearth-moved-ipc-", slot)) }

func socketLockPath() string {
	return runtimePath(fmt.Sprintf("hearth-companion-%d.lock", os.Getuid()))
}

type gameListener struct {
	serve    func(conn io.ReadWriteCloser, pid int)
	lock     *os.File
	listener *net.UnixListener
	file     os.FileInfo
}

// claim makes this program the only one that games find. Discord can undo that at any time.
func (l *gameListener) claim() (err error) {
	if l.lock == nil {
		if l.lock, err = openLock(socketLockPath()); err != nil {
			return errors.New("another Hearth Companion receives the game status")
		}
	}
	isListening := false
	for slot := range socketSlots {
		file, err := os.Lstat(socketPath(slot))
		if err == nil && os.SameFile(file, l.file) {
			isListening = true
		} else if err == nil {
			moveSocket(socketPath(slot), movedSocketPath)
		}
	}
	if isListening {
		return nil
	}
	l.stopListening()
	if l.listener, err = net.ListenUnix("unix", &net.UnixAddr{Name: socketPath(0)}); err != nil {
		return fmt.Errorf("can't receive the game status (%w)", err)
	}
	l.listener.SetUnlinkOnClose(false) // By then, the name may be Discord's.
	l.file, _ = os.Lstat(socketPath(0))
	go l.accept(l.listener)
	return nil
}

func (l *gameListener) accept(listener *net.UnixListener) {
	for {
		conn, err := listener.AcceptUnix()
		if errors.Is(err, net.ErrClosed) {
			return
		} else if err != nil {
			time.Sleep(listenCheckInterval)
		} else if pid, ok := ownPeer(conn); ok {
			go l.serve(conn, pid)
		} else {
			conn.Close()
		}
	}
}

// ownPeer returns the process at the other end, if it's this user's. Sandboxed games misreport their ID.
func ownPeer(conn *net.UnixConn) (pid int, ok bool) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return 0, false
	}
	_ = raw.Control(func(fd uintptr) {
		if peer, err := unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED); err == nil {
			pid = int(peer.Pid)
			ok = int(peer.Uid) == os.Getuid()
		}
	})
	return pid, ok
}

func (l *gameListener) stopListening() {
	if l.listener != nil {
		l.listener.Close()
	}
	l.listener = nil
	l.file = nil
}

func (l *gameListener) close() {
	l.stopListening()
	if l.lock != nil {
		restoreSockets()
		l.lock.Close()
	}
}

// keepIfLive reports whether a path is in use, and removes it if it's a socket of an ended program.
// Links stay, because users make them for a sandboxed Discord that may start later.
func keepIfLive(path string) bool {
	file, err := os.Lstat(path)
	if err != nil {
		return false
	}
	if file.Mode().Type() != os.ModeSocket {
		return true
	}
	conn, err := net.Dial("unix", path)
	if err == nil {
		conn.Close()
	}
	return !errors.Is(err, syscall.ECONNREFUSED) || os.Remove(path) != nil
}

// moveSocket renames a live socket of this user to the first free name. Its program doesn't notice.
func moveSocket(path string, name func(slot int) string) {
	file, err := os.Lstat(path)
	if err != nil || int(file.Sys().(*syscall.Stat_t).Uid) != os.Getuid() || !keepIfLive(path) {
		return
	}
	for slot := range socketSlots {
		if !keepIfLive(name(slot)) {
			_ = os.Rename(path, name(slot)) // Then games keep finding only Discord.
			return
		}
	}
}

// restoreSockets needs the lock. It also removes this program's dead socket, on which libraries fail.
func restoreSockets() {
	keepIfLive(socketPath(0))
	for slot := range socketSlots {
		moveSocket(movedSocketPath(slot), socketPath)
	}
}

// restoreAbandonedSockets cleans up after a crash. It returns false if another process has the lock.
func restoreAbandonedSockets() bool {
	if _, err := os.Stat(socketLockPath()); err != nil {
		return true // Game status has never been on.
	}
	lock, err := openLock(socketLockPath())
	if err != nil {
		return false
	}
	defer lock.Close()
	restoreSockets()
	return true
}

// sandboxSockets are where Discord and its other clients listen if they come as a Flatpak or a Snap.
// Folders under app/ come last, because a bridge there may lead back to this program.
var sandboxSockets = []string{
	".flatpak/*/xdg-run/discord-ipc-?",
	"snap.*/discord-ipc-?",
	"app/*/discord-ipc-?",
}

// findDiscordSockets returns the paths at which a Discord may be listening.
func findDiscordSockets() []string {
	var paths []string
	for slot := range socketSlots {
		paths = append(paths, movedSocketPath(slot))
	}
	own, _ := os.Stat(socketPath(0))
	for _, pattern := range sandboxSockets {
		names, _ := fs.Glob(os.DirFS(runtimePath("")), pattern)
		for _, name := range names {
			file, err := os.Stat(runtimePath(name))
			if err == nil && !os.SameFile(file, own) {
				paths = append(paths, runtimePath(name))
			}
		}
	}
	return paths
}

// dialDiscord returns nil if no Discord is running.
func dialDiscord() io.ReadWriteCloser {
	for _, path := range findDiscordSockets() {
		conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: path})
		if err != nil {
			continue
		}
		if _, ok := ownPeer(conn); ok {
			return conn
		}
		conn.Close()
	}
	return nil
}

func commandLine(pid int) []string {
	data, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	if err != nil || len(data) == 0 {
		return nil
	}
	command := strings.Split(string(data), "\x00")
	// The first word can be relative, or include arguments. Under Wine, it alone names the game.
	if program, err := os.Readlink(fmt.Sprintf("/proc/%d/exe", pid)); err == nil && !programFile.MatchString(command[0]) {
		command[0] = program
	}
	return command
}
