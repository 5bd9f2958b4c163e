// Hearth Companion brings global keys, game status and a program's sound to Hearth servers.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
)

// The release build sets the version.
var version = "dev"

const title = "Hearth Companion"

var (
	background = flag.Bool("background", false, "run without the menu or dialogs")
	terminal   = flag.Bool("terminal", false, "show the text menu, even if started from the desktop")
	noTray     = flag.Bool("no-tray", false, "show no tray icon, and don't ask servers for the call's state")
	forceX11   = flag.Bool("x11", false, "on Wayland, watch keys through Xwayland instead of the desktop portal")
	configDir  = flag.String("config", "", "keep the settings in this `directory`")
)

func main() {
	prepareProcess()
	showVersion := flag.Bool("version", false, "print the version")
	flag.Parse()
	if flag.NArg() > 0 {
		flag.Usage()
		os.Exit(2)
	}
	fmt.Println(title, version)
	if *showVersion {
		return
	}
	usesDialogs := !*background && !openTerminal(*terminal)
	err := run(usesDialogs)
	if err == nil || errors.Is(err, errCanceled) {
		return
	}
	fmt.Fprintln(os.Stderr, "Error:", err)
	if usesDialogs {
		dialogs{}.tell(sentence(err))
	} else if !*background {
		// After a double-click, the window would close with the message.
		_, _ = console{}.ask("Press Enter to quit.")
	}
	os.Exit(1)
}

func run(usesDialogs bool) error {
	dir := *configDir
	if dir == "" {
		base, err := os.UserConfigDir()
		if err != nil {
			return err
		}
		dir = filepath.Join(base, "hearth-companion")
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	// Two instances would toggle mute twice.
	lock, err := openLock(filepath.Join(dir, "lock"))
	if errors.Is(err, errLocked) {
		return errors.New("Hearth Companion is already running. Use its tray icon or its window")
	} else if err != nil {
		return err
	}
	defer lock.Close()
	settings, err := loadConfig(filepath.Join(dir, "config.json"))
	if err != nil {
		return err
	}
	keys, err := openInput(settings, *forceX11)
	if err != nil {
		return err
	}
	go printReports()
	app := newApp(settings, keys)
	defer app.close()
	switch {
	case *background:
		return app.runInBackground()
	case usesDialogs:
		return app.runOnDesktop()
	}
	return app.runInTerminal()
}

var errLocked = errors.New("another process has the lock")

func openLock(path string) (*os.File, error) {
	lock, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	if lockFile(lock) != nil {
		lock.Close()
		return nil, errLocked
	}
	return lock, nil
}

// restartCommand returns the command that starts this program with the same settings.
func restartCommand() ([]string, error) {
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	command := []string{program}
	if *configDir != "" {
		dir, err := filepath.Abs(*configDir)
		if err != nil {
			return nil, err
		}
		command = append(command, "--config", dir)
	}
	if *forceX11 {
		command = append(command, "--x11")
	}
	if *noTray {
		command = append(command, "--no-tray")
	}
	return command, nil
}
