// The Windows desktop: its source of keys, the console, the tray and file locks.

package main

import (
	"context"
	"encoding/binary"
	"os"
	"strings"
	"unsafe"

	"golang.org/x/sys/windows"
)

var (
	kernel32           = windows.NewLazySystemDLL("kernel32.dll")
	allocConsole       = kernel32.NewProc("AllocConsole")
	attachConsole      = kernel32.NewProc("AttachConsole")
	freeConsole        = kernel32.NewProc("FreeConsole")
	findWindow         = user32.NewProc("FindWindowW")
	setProcessDPIAware = user32.NewProc("SetProcessDPIAware")
)

func openInput(settings *config, _ bool) (input, error) {
	return poller{windowsKeyboard{}, settings}, nil
}

func isRedirected(handle windows.Handle) bool {
	kind, _ := windows.GetFileType(handle)
	return kind == windows.FILE_TYPE_PIPE || kind == windows.FILE_TYPE_DISK
}

// prepareProcess prints to the console that started the program. As a desktop program, it has none of its own.
func prepareProcess() {
	setProcessDPIAware.Call()
	const parentProcess = 0xffffffff
	if isRedirected(windows.Stdout) {
		return
	}
	if ok, _, _ := attachConsole.Call(parentProcess); ok != 0 {
		printToConsole()
	}
}

func printToConsole() {
	if screen, err := os.OpenFile("CONOUT$", os.O_RDWR, 0); err == nil {
		os.Stdout = screen
		os.Stderr = screen
	}
}

// openTerminal reports whether to use the text menu. That needs a new console, because a shell
// doesn't wait for a desktop program, and keeps reading from its own.
func openTerminal(isForced bool) bool {
	if isRedirected(windows.Stdin) {
		return true
	}
	freeConsole.Call() // Otherwise, closing the shell would end the program.
	if !isForced {
		return false
	}
	allocConsole.Call()
	keyboard, err := os.OpenFile("CONIN$", os.O_RDWR, 0)
	if err != nil {
		return false
	}
	os.Stdin = keyboard
	windows.Stdin = windows.Handle(keyboard.Fd())
	printToConsole()
	return true
}

// hasTray is false until the taskbar has started.
func hasTray() bool {
	taskbar, _, _ := findWindow.Call(uintptr(unsafe.Pointer(windows.StringToUTF16Ptr("Shell_TrayWnd"))), 0)
	return taskbar != 0
}

// trayIconFormat wraps a PNG in an ICO file.
func trayIconFormat(png []byte) []byte {
	const headerBytes = 22
	file := []byte{0, 0, 1, 0, 1, 0, iconSize, iconSize, 0, 0, 1, 0, 32, 0}
	file = binary.LittleEndian.AppendUint32(file, uint32(len(png)))
	file = binary.LittleEndian.AppendUint32(file, headerBytes)
	return append(file, png...)
}

func escapeMnemonics(label string) string { return strings.ReplaceAll(label, "&", "&&") }

func openURL(url string) error {
	return windows.ShellExecute(0, nil, windows.StringToUTF16Ptr(url), nil, nil, windows.SW_SHOWNORMAL)
}

// Only Linux lets a program create an input device.
type streamSound struct{}

func startDesktopServices(context.Context) *streamSound { return nil }

func (*streamSound) menu() []menuItem { return nil }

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
