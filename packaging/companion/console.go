// Prompts and status lines in a terminal.

package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
)

var (
	// On Windows, os.Stdin changes when a console opens.
	stdin   = sync.OnceValue(func() *bufio.Reader { return bufio.NewReader(os.Stdin) })
	reports = make(chan string, 64)
)

type console struct{}

func (console) ask(question string) (string, error) {
	fmt.Println("\n" + question)
	line, err := stdin().ReadString('\n')
	return strings.TrimSpace(line), err
}

func (c console) askHidden(question string) (string, error) {
	defer hideTyping()()
	return c.ask(question + " (Typing is hidden.)")
}

func (console) show(_ context.Context, text string) <-chan struct{} {
	fmt.Println("\n" + text)
	return nil
}

func (console) tell(text string) { fmt.Println(text) }

func (c console) choose(_ context.Context, question string, options []string) (int, error) {
	for i, option := range options {
		question += fmt.Sprintf("\n  %d  %s", i+1, option)
	}
	answer, _ := c.ask(question + "\nType a number and press Enter:")
	number, err := strconv.Atoi(answer)
	if err != nil || number < 1 || number > len(options) {
		return 0, errCanceled
	}
	return number - 1, nil
}

// report prints a status line without blocking: selecting text pauses a Windows console.
func report(format string, args ...any) {
	select {
	case reports <- fmt.Sprintf(format, args...):
	default:
	}
}

func printReports() {
	for line := range reports {
		fmt.Println(line)
	}
}
