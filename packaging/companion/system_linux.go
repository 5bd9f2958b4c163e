// The Linux desktop: its source of keys, terminals, the tray and file locks.

package main

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"

	"github.com/godbus/dbus/v5"
	"golang.org/x/sys/unix"
)

var terminals = [][]string{
	{"xdg-terminal-exec"}, {"x-terminal-emulator", "-e"}, {"konsole", "-e"}, {"ptyxis", "--"},
	{"gnome-terminal", "--"}, {"kgx", "--"}, {"xfce4-terminal", "-x"}, {"xterm", "-e"},
}

func openInput(settings *config, forceX11 bool) (input, error) {
	if os.Getenv("WAYLAND_DISPLAY") != "" && !forceX11 {
		if hasPortal() {
			return portal{}, nil
		}
		fmt.Println("This desktop has no GlobalShortcuts portal. Keys work only while an Xwayland window, such as a Proton game, has focus.")
	}
	keyboard, err := openX11()
	if err != nil {
		return nil, fmt.Errorf("can't open the display (%w). Start Hearth Companion on your desktop", err)
	}
	return poller{keyboard, settings}, nil
}

func prepareProcess() {
	if os.Getenv(helperVariable) != "" {
		runHelper()
		os.Exit(0)
	}
}

// openTerminal reports whether to use the text menu. A desktop starts programs without any input.
// If it can't show dialogs either, the program restarts in a terminal.
func openTerminal(isForced bool) bool {
	const marker = "HEARTH_COMPANION_RESTARTED"
	in, _ := os.Stdin.Stat()
	null, _ := os.Stat(os.DevNull)
	if !os.SameFile(in, null) {
		return true
	}
	program, err := os.Executable()
	if err != nil || os.Getenv(marker) != "" || (hasDialogs() && !isForced) {
		return false
	}
	for _, terminal := range terminals {
		if path, err := exec.LookPath(terminal[0]); err == nil {
			// Exec returns only if it fails.
			_ = unix.Exec(path, slices.Concat(terminal, []string{program}, os.Args[1:]), append(os.Environ(), marker+"=1"))
		}
	}
	return false
}

// hasTray reports whether a panel shows tray icons. GNOME needs an extension for them.
func hasTray() bool {
	conn, err := dbus.SessionBusPrivateNoAutoStartup()
	if err != nil {
		return false
	}
	defer conn.Close()
	if conn.Auth(nil) != nil || conn.Hello() != nil {
		return false
	}
	var found bool
	err = conn.BusObject().Call(busName+".NameHasOwner", 0, "org.kde.StatusNotifierWatcher").Store(&found)
	return err == nil && found
}

func trayIconFormat(png []byte) []byte { return png }

func escapeMnemonics(label string) string { return strings.ReplaceAll(label, "_", "__") }

func openURL(url string) error {
	opener := exec.Command("xdg-open", url)
	if err := opener.Start(); err != nil {
		return fmt.Errorf("can't start a browser (%w)", err)
	}
	go opener.Wait()
	return nil
}

// hideTyping turns off the echo. The returned function restores it, and discards unread input.
func hideTyping() func() {
	before, err := unix.IoctlGetTermios(unix.Stdin, unix.TCGETS)
	if err != nil {
		return func() {}
	}
	silent := *before
	silent.Lflag &^= unix.ECHO
	_ = unix.IoctlSetTermios(unix.Stdin, unix.TCSETS, &silent)
	return func() { _ = unix.IoctlSetTermios(unix.Stdin, unix.TCSETSF, before) }
}

func lockFile(file *os.File) error {
	return unix.Flock(int(file.Fd()), unix.LOCK_EX|unix.LOCK_NB)
}
