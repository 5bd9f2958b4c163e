// The helper process, which carries the stream sound and cleans up after a crash.
//
// It reads the chosen program from its input and writes the state to its output, both as JSON.
// Its input closes however the main process ends. A fault in it can't take the keys down.

package main

import (
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"syscall"
	"time"
)

const (
	helperVariable     = "HEARTH_COMPANION_HELPER"
	soundCheckInterval = 500 * time.Millisecond
)

type soundState struct {
	Programs []soundProgram
	Problem  string
}

// streamSound is the main process's side.
type streamSound struct {
	// The zero program is off.
	chosen shared[soundProgram]
	state  shared[soundState]
}

func startDesktopServices(ctx context.Context) *streamSound {
	restoreAbandonedSockets()
	sound := &streamSound{}
	go func() {
		for {
			sound.superviseHelper()
			sound.state.set(soundState{Problem: "Can't read the list of programs."})
			if !sleep(ctx, retryInterval) {
				return
			}
		}
	}()
	return sound
}

// superviseHelper returns when the helper has ended.
func (s *streamSound) superviseHelper() {
	// This path still works after an upgrade has replaced the file.
	helper := exec.Command("/proc/self/exe")
	helper.Args = []string{"hearth-companion (helper)"}
	helper.Env = append(os.Environ(), helperVariable+"=1")
	// Closing the terminal must not end it before it has cleaned up.
	helper.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	input, err := helper.StdinPipe()
	if err != nil {
		return
	}
	output, err := helper.StdoutPipe()
	if err != nil || helper.Start() != nil {
		return
	}
	defer helper.Wait()
	defer input.Close()
	states := json.NewDecoder(output)
	for json.NewEncoder(input).Encode(s.chosen.get()) == nil {
		var state soundState
		if states.Decode(&state) != nil {
			return
		}
		s.state.set(state)
		if s.chosen.get() == (soundProgram{}) {
			time.Sleep(soundCheckInterval)
		}
		time.Sleep(soundCheckInterval)
	}
}

func (s *streamSound) menu() []menuItem {
	state := s.state.get()
	chosen := s.chosen.get()
	programs := slices.Clone(state.Programs)
	// Games close their sound while they load, or restart.
	if chosen != (soundProgram{}) && !slices.Contains(programs, chosen) {
		programs = append(programs, chosen)
	}
	var items []menuItem
	for _, program := range programs {
		items = append(items, checkbox(program.label(programs), program == chosen, func(on bool) error {
			if on {
				s.chosen.set(program)
			} else {
				s.chosen.set(soundProgram{})
			}
			return nil
		}))
	}
	if state.Problem != "" {
		items = append(items, menuItem{label: state.Problem})
	} else if len(items) == 0 {
		items = append(items, menuItem{label: "No program is playing sound."})
	}
	return []menuItem{{label: "Stream sound", children: items}}
}

func runHelper() {
	// A service manager signals both processes, and the main one may die before it reads a state.
	signal.Ignore(syscall.SIGTERM, syscall.SIGPIPE)
	var device soundDevice
	for requests := json.NewDecoder(os.Stdin); ; {
		var chosen soundProgram
		if requests.Decode(&chosen) != nil {
			break
		}
		_ = json.NewEncoder(os.Stdout).Encode(device.update(chosen))
	}
	device.update(soundProgram{})
	// The dying process may close its pipe before its lock.
	for range 10 {
		if restoreAbandonedSockets() {
			return
		}
		time.Sleep(50 * time.Millisecond)
	}
}
