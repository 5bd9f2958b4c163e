// The interface that the terminal and the desktop's dialogs share.

package main

import (
	"context"
	"errors"
	"strings"
	"unicode"
)

var errCanceled = errors.New("the dialog was canceled")

type ui interface {
	ask(question string) (string, error)
	askHidden(question string) (string, error)
	// show displays a text until ctx ends. The channel closes if the user dismisses it.
	show(ctx context.Context, text string) <-chan struct{}
	tell(text string)
}

// A chooser returns the index of the option that the user picks, or errCanceled.
type chooser func(ctx context.Context, question string, options []string) (int, error)

type dialogKind int

const (
	message dialogKind = iota
	textEntry
	passwordEntry
)

type dialogs struct{}

func (dialogs) ask(question string) (string, error) {
	return openDialog(context.Background(), textEntry, question)
}

func (dialogs) askHidden(question string) (string, error) {
	return openDialog(context.Background(), passwordEntry, question)
}

func (dialogs) show(ctx context.Context, text string) <-chan struct{} {
	closed := make(chan struct{})
	go func() {
		defer close(closed)
		_, _ = openDialog(ctx, message, text)
	}()
	return closed
}

func (d dialogs) tell(text string) { <-d.show(context.Background(), text) }

func sentence(err error) string { return capitalize(err.Error()) + "." }

func capitalize(text string) string { return strings.ToUpper(text[:1]) + text[1:] }

// plainText makes another program's text safe to show: one line, without escape sequences.
func plainText(text string, maxLength int) string {
	text = strings.Map(func(r rune) rune {
		if unicode.In(r, unicode.Cc, unicode.Bidi_Control) {
			return ' '
		}
		return r
	}, text)
	runes := []rune(strings.Join(strings.Fields(text), " "))
	return string(runes[:min(len(runes), maxLength)])
}
