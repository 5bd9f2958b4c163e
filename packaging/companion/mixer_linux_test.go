package main

import (
	"bytes"
	"encoding/binary"
	"math"
	"testing"
)

func constantSound(level float32, size int) []byte {
	sample := binary.LittleEndian.AppendUint32(nil, math.Float32bits(level))
	return bytes.Repeat(sample, size/sampleBytes)
}

func TestMixerAddsStreamsAndOutlastsOneThatStalls(t *testing.T) {
	var m mixer
	m.add(1, constantSound(0.25, minQueueBytes))
	m.add(2, constantSound(0.5, minQueueBytes+chunkBytes))
	m.add(3, constantSound(1, chunkBytes)) // It has no reserve yet.
	for _, want := range []float32{0.75, 0.75, 0.75, 0.75, 0.75, 0.75, 0.5, 0} {
		if got := m.next(); !bytes.Equal(got, constantSound(want, chunkBytes)) {
			t.Fatalf("got level %v, want %v", readSample(got), want)
		}
	}
}

func TestMixerDropsABacklog(t *testing.T) {
	var m mixer
	m.add(1, constantSound(0.25, maxQueueBytes))
	m.add(1, constantSound(0.5, minQueueBytes))
	if got := readSample(m.next()); got != 0.5 {
		t.Fatalf("got the old level %v", got)
	}
}
