// Reduces what a game reports to a name and two lines of text.

package main

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"
)

const (
	playing, listening, watching, competing = 0, 2, 3, 5

	maxActivityText = 128
	// Smaller timestamps are in seconds. Libraries differ.
	minTimestampMs = 1e11
	maxTimestampMs = 1e13
)

var (
	steamFolder = regexp.MustCompile(`(?i)/steamapps/common/([^/]+)/`)
	interpreter = regexp.MustCompile(`^(python[\d.]*|node|java|mono|dotnet|love)$`)
	programFile = regexp.MustCompile(`(?i)\.(exe|dll|py|m?js|jar|love|sh|x86_64|x86|appimage)$`)
)

// The zero activity is none. Links, images, buttons and join secrets never leave the computer.
type activity struct {
	Name        string `json:"name"`
	Type        int    `json:"type"`
	Details     string `json:"details,omitempty"`
	State       string `json:"state,omitempty"`
	StartedAtMs int64  `json:"started_at_ms,omitempty"`
}

// parseActivity skips fields of the wrong type, which games do send.
func parseActivity(value any, program string) activity {
	fields, ok := value.(map[string]any)
	if !ok {
		return activity{}
	}
	text := func(name string) string {
		text, _ := fields[name].(string)
		return plainText(text, maxActivityText)
	}
	parsed := activity{Name: cmp.Or(text("name"), program), Details: text("details"), State: text("state")}
	if kind, _ := fields["type"].(float64); slices.Contains([]float64{listening, watching, competing}, kind) {
		parsed.Type = int(kind)
	}
	timestamps, _ := fields["timestamps"].(map[string]any)
	started, _ := timestamps["start"].(float64)
	if started < minTimestampMs {
		started *= 1000
	}
	if started > 0 && started < maxTimestampMs {
		parsed.StartedAtMs = int64(started)
	}
	return parsed
}

// programName guesses a game's name from its paths, and never reveals a folder outside Steam's.
func programName(command []string) string {
	name := ""
	for i, arg := range command {
		arg = strings.ReplaceAll(arg, `\`, "/")
		if i > 0 && !programFile.MatchString(arg) {
			continue
		}
		if match := steamFolder.FindStringSubmatch(arg); match != nil {
			name = match[1]
			break
		}
		name = programFile.ReplaceAllString(path.Base(arg), "")
		if !interpreter.MatchString(name) {
			break
		}
	}
	return cmp.Or(plainText(name, maxActivityText), "a game")
}
