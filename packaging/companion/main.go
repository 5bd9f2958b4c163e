// Hearth Companion sends global push-to-talk, mute and deafen keys to Hearth servers.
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

func main() {
	background := flag.Bool("background", false, "run without the menu, for autostart")
	x11 := flag.Bool("x11", false, "on Wayland, watch keys through Xwayland instead of the desktop portal")
	dir := flag.String("config", "", "keep the settings in this `directory`")
	showVersion := flag.Bool("version", false, "print the version")
	flag.Parse()
	if flag.NArg() > 0 {
		flag.Usage()
		os.Exit(2)
	}
	fmt.Println("Hearth Companion", version)
	if *showVersion {
		return
	}
	if !*background {
		ensureTerminal()
	}
	if err := run(*dir, *background, *x11); err != nil {
		fmt.Fprintln(os.Stderr, "Error:", err)
		if !*background {
			// After a double-click, the window would close with the message.
			_, _ = prompt("Press Enter to quit.")
		}
		os.Exit(1)
	}
}

func run(dir string, background, x11 bool) error {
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
	lock, err := os.OpenFile(filepath.Join(dir, "lock"), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return err
	}
	defer lock.Close()
	// Two instances would toggle mute twice.
	if lockFile(lock) != nil {
		return errors.New("Hearth Companion is already running. Close the other one first")
	}
	settings, err := loadConfig(filepath.Join(dir, "config.json"))
	if err != nil {
		return err
	}
	keys, err := openInput(settings, x11)
	if err != nil {
		return err
	}
	go printReports()
	app := app{settings, keys, &tokenStore{prompt: promptHidden}}
	if background {
		return app.runInBackground()
	}
	return app.runMenu()
}
