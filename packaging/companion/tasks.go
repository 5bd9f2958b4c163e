// Small tools for goroutines.

package main

import (
	"context"
	"sync"
	"time"
)

// A shared is a value that several goroutines use.
type shared[T any] struct {
	mutex sync.Mutex
	value T
}

func (s *shared[T]) get() T {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return s.value
}

// set returns the previous value.
func (s *shared[T]) set(value T) T {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	previous := s.value
	s.value = value
	return previous
}

// start runs a task in the background. The returned function cancels it and waits for its end.
func start(ctx context.Context, task func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { task(ctx) })
	return func() {
		cancel()
		running.Wait()
	}
}

// sleep returns false if ctx ends first.
func sleep(ctx context.Context, duration time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(duration):
		return true
	}
}
