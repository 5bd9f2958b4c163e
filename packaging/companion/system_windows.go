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

// discardTyping drops console input until the returned function is called.
func discardTyping() func() {
	return func() { _ = windows.FlushConsoleInputBuffer(windows.Stdin) }
}

func lockFile(file *os.File) error {
	const flags = windows.LOCKFILE_EXCLUSIVE_LOCK | windows.LOCKFILE_FAIL_IMMEDIATELY
	return windows.LockFileEx(windows.Handle(file.Fd()), flags, 0, 1, 0, &windows.Overlapped{})
}
