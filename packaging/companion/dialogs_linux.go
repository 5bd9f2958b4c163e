// Dialogs on Linux, through the desktop's zenity or kdialog.

package main

import (
	"context"
	"errors"
	"fmt"
	"html"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
)

var errNoDialogs = errors.New("no dialog can be shown. Install zenity or kdialog, or start Hearth Companion in a terminal")

func isInstalled(program string) bool {
	_, err := exec.LookPath(program)
	return err == nil
}

func hasDialogs() bool { return isInstalled("zenity") || isInstalled("kdialog") }

func runDialog(ctx context.Context, zenity, kdialog []string) (string, error) {
	program := "zenity"
	args := zenity
	if !isInstalled(program) {
		program = "kdialog"
		args = kdialog
	}
	dialog := exec.CommandContext(ctx, program, append([]string{"--title", title}, args...)...)
	dialog.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM}
	answer, err := dialog.Output()
	if errors.Is(err, exec.ErrNotFound) {
		return "", errNoDialogs
	} else if err != nil {
		return "", errCanceled
	}
	return strings.TrimSpace(string(answer)), nil
}

// richText keeps kdialog from guessing whether a text is HTML.
func richText(text string) string {
	return "<qt>" + strings.ReplaceAll(html.EscapeString(text), "\n", "<br>") + "</qt>"
}

func openDialog(ctx context.Context, kind dialogKind, text string) (string, error) {
	switch kind {
	case textEntry:
		return runDialog(ctx, []string{"--entry", "--text", escapeMnemonics(text)}, []string{"--inputbox", richText(text)})
	case passwordEntry:
		return runDialog(ctx, []string{"--entry", "--hide-text", "--text", escapeMnemonics(text)}, []string{"--password", richText(text)})
	}
	return runDialog(ctx, []string{"--info", "--no-markup", "--width=400", "--text", text}, []string{"--msgbox", richText(text)})
}

func chooseInDialog(ctx context.Context, question string, options []string) (int, error) {
	rows := []string{"--"}
	for i, option := range options {
		rows = append(rows, fmt.Sprint(i), option)
	}
	zenity := []string{"--list", "--hide-header", "--column=Number", "--column=Command", "--hide-column=1",
		"--width=420", "--height=380", "--cancel-label=Close", "--text", html.EscapeString(question)}
	for {
		answer, err := runDialog(ctx, append(zenity, rows...), append([]string{"--menu", richText(question)}, rows...))
		if err != nil {
			return 0, err
		}
		// OK without a selection returns nothing.
		if index, err := strconv.Atoi(answer); err == nil && index >= 0 && index < len(options) {
			return index, nil
		}
	}
}
