// Mixes a program's streams, and feeds them to the sound server through a pipe.

package main

import (
	"encoding/binary"
	"math"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

const (
	sampleRate  = 48_000
	sampleBytes = 4
	bytesPerMs  = sampleRate / 1000 * 2 * sampleBytes

	// A chunk fits in PIPE_BUF, so a full pipe drops all of it, and never half a sample.
	chunkDuration = 10 * time.Millisecond
	chunkBytes    = 10 * bytesPerMs
	// The pipe fills while nobody records, so its size adds to the delay.
	pipeBytes = 32 << 10

	// A stream arrives in bursts, so it starts only once it has a reserve.
	minQueueBytes = 60 * bytesPerMs
	// The maximum bounds the delay if the sound card's clock runs faster than the system's.
	maxQueueBytes = 250 * bytesPerMs
)

type queue struct {
	data      []byte
	isPlaying bool
}

type mixer struct {
	mutex  sync.Mutex
	queues map[uint32]*queue
}

func (m *mixer) add(stream uint32, data []byte) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	if m.queues == nil {
		m.queues = map[uint32]*queue{}
	}
	q := m.queues[stream]
	if q == nil {
		q = &queue{}
		m.queues[stream] = q
	}
	q.data = append(q.data, data...)
	if len(q.data) > maxQueueBytes {
		surplusChunks := (len(q.data) - minQueueBytes) / chunkBytes
		q.data = q.data[surplusChunks*chunkBytes:]
	}
}

func (m *mixer) remove(stream uint32) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	delete(m.queues, stream)
}

func (m *mixer) clear() {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	m.queues = nil
}

// next returns the sum of all streams' next chunks, which is silence if there are none.
func (m *mixer) next() []byte {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	chunk := make([]byte, chunkBytes)
	for _, q := range m.queues {
		q.isPlaying = len(q.data) >= minQueueBytes || (q.isPlaying && len(q.data) >= chunkBytes)
		if !q.isPlaying {
			continue
		}
		for i := 0; i < chunkBytes; i += sampleBytes {
			sum := readSample(chunk[i:]) + readSample(q.data[i:])
			binary.LittleEndian.PutUint32(chunk[i:], math.Float32bits(sum))
		}
		q.data = q.data[chunkBytes:]
	}
	return chunk
}

func readSample(data []byte) float32 {
	return math.Float32frombits(binary.LittleEndian.Uint32(data))
}

// feed writes the mix to a FIFO in real time, until the returned function is called.
func (m *mixer) feed(path string) (stop func(), err error) {
	pipe, err := unix.Open(path, unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	_, _ = unix.FcntlInt(uintptr(pipe), unix.F_SETPIPE_SZ, pipeBytes) // The default size works too.
	stopped := make(chan struct{})
	go func() {
		defer unix.Close(pipe)
		for due := time.Now(); ; due = due.Add(chunkDuration) {
			if time.Since(due) > time.Second {
				due = time.Now() // The process was suspended, and there is nothing to catch up on.
			}
			select {
			case <-stopped:
				return
			case <-time.After(time.Until(due)):
				_, _ = unix.Write(pipe, m.next()) // The pipe is full while nobody records.
			}
		}
	}()
	return func() { stopped <- struct{}{} }, nil
}
