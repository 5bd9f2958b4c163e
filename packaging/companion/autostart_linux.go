// Desktop entries: for the application menu, and for autostart.

package main

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"
)

var escapeArgument = strings.NewReplacer(`\`, `\\\\`, `"`, `\\"`, "`", "\\\\`", "$", `\\$`, "%", "%%", "\n", `\n`)

func desktopEntryPath(variable, fallback, folder string) string {
	base := cmp.Or(os.Getenv(variable), filepath.Join(os.Getenv("HOME"), fallback))
	return filepath.Join(base, folder, appID+".desktop")
}

func writeDesktopEntry(path string) error {
	command, err := restartCommand()
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	for i, argument := range command {
		command[i] = `"` + escapeArgument.Replace(argument) + `"`
	}
	entry := "[Desktop Entry]\nType=Application\nName=" + title + "\nIcon=audio-input-microphone\nExec=" + strings.Join(command, " ") + "\n"
	return os.WriteFile(path, []byte(entry), 0o644)
}

// installDesktopEntry makes the application ID known, without which newer portals refuse shortcuts.
func installDesktopEntry() error {
	return writeDesktopEntry(desktopEntryPath("XDG_DATA_HOME", ".local/share", "applications"))
}

func autostartPath() string { return desktopEntryPath("XDG_CONFIG_HOME", ".config", "autostart") }

func hasAutostart() bool {
	_, err := os.Stat(autostartPath())
	return err == nil
}

func setAutostart(on bool) error {
	if on {
		return writeDesktopEntry(autostartPath())
	}
	return os.Remove(autostartPath())
}
