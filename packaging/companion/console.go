// Prompts and status lines.

package main

import (
	"bufio"
	"fmt"
	"os"
	"strings"
)

var (
	stdin   = bufio.NewReader(os.Stdin)
	reports = make(chan string, 64)
)

func prompt(question string) (string, error) {
	fmt.Println(question)
	line, err := stdin.ReadString('\n')
	return strings.TrimSpace(line), err
}

func promptHidden(question string) (string, error) {
	defer hideTyping()()
	return prompt(question)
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
