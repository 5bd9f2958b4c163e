// The Linux desktop: its source of keys, terminals and file locks.

package main

import (
	"fmt"
	"os"
	"os/exec"
	"slices"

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

// ensureTerminal restarts the program in a terminal if a file manager has started it without one.
func ensureTerminal() {
	const marker = "HEARTH_COMPANION_RESTARTED"
	in, _ := os.Stdin.Stat()
	null, _ := os.Stat(os.DevNull)
	program, err := os.Executable()
	if err != nil || !os.SameFile(in, null) || os.Getenv(marker) != "" {
		return
	}
	for _, terminal := range terminals {
		if path, err := exec.LookPath(terminal[0]); err == nil {
			// Exec returns only if it fails.
			_ = unix.Exec(path, slices.Concat(terminal, []string{program}, os.Args[1:]), append(os.Environ(), marker+"=1"))
		}
	}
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
