// The Windows desktop: its source of keys, the console and file locks.

package main

import (
	"os"

	"golang.org/x/sys/windows"
)

func openInput(settings *config, _ bool) (input, error) {
	return poller{windowsKeyboard{}, settings}, nil
}

// Windows opens a console by itself.
func ensureTerminal() {}

// hideTyping turns off the echo. The returned function restores it, and discards unread input.
func hideTyping() func() {
	var before uint32
	if windows.GetConsoleMode(windows.Stdin, &before) != nil {
		return func() {}
	}
	_ = windows.SetConsoleMode(windows.Stdin, before&^windows.ENABLE_ECHO_INPUT)
	return func() {
		_ = windows.FlushConsoleInputBuffer(windows.Stdin)
		_ = windows.SetConsoleMode(windows.Stdin, before)
	}
}

func lockFile(file *os.File) error {
	const flags = windows.LOCKFILE_EXCLUSIVE_LOCK | windows.LOCKFILE_FAIL_IMMEDIATELY
	return windows.LockFileEx(windows.Handle(file.Fd()), flags, 0, 1, 0, &windows.Overlapped{})
}
