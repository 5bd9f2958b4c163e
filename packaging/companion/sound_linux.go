// An input device with one program's sound, on PulseAudio or PipeWire.
//
// The program's streams are only listened to, as a volume meter does. They are never moved, so the
// player hears no delay, and no failure here can silence them. This process mixes them itself. A
// virtual output would do that too, but the system may move every program there, including the call.

package main

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/jfreymuth/pulse/proto"
)

const (
	// The web client preselects the device with this prefix.
	devicePrefix = "Hearth stream: "
	sourceName   = "hearth_stream"

	maxProgramName = 60
	soundTimeout   = 5 * time.Second
)

var (
	sampleSpec = proto.SampleSpec{Format: proto.FormatFloat32LE, Channels: 2, Rate: sampleRate}
	stereo     = proto.ChannelMap{proto.ChannelLeft, proto.ChannelRight}

	// Module arguments have two levels of quotes, and the two servers unescape them differently.
	withoutQuotes = strings.NewReplacer(`'`, "’", `"`, "”", `\`, "/")
)

// A soundProgram needs both fields: Wine's games share a binary, and engines share a name.
type soundProgram struct {
	Name   string
	Binary string
}

func (p soundProgram) label(all []soundProgram) string {
	if slices.ContainsFunc(all, func(other soundProgram) bool { return other.Name == p.Name && other != p }) {
		return p.Name + " (" + p.Binary + ")"
	}
	return p.Name
}

// programOf returns the zero program for this program's streams and those of the sound server.
func programOf(input *proto.GetSinkInputInfoReply) soundProgram {
	property := func(name string) string {
		return plainText(string(input.Properties[name]), maxProgramName)
	}
	program := soundProgram{Name: property("application.name"), Binary: property("application.process.binary")}
	if program.Name == "" || program.Name == title {
		return soundProgram{}
	}
	return program
}

// A tap copies one stream of the program into the mix.
type tap struct {
	input    uint32
	record   uint32
	isBroken bool
}

type soundDevice struct {
	client *proto.Client
	conn   io.Closer
	// program is the one for which the device exists.
	program     soundProgram
	mixer       mixer
	stopFeeding func()

	// mutex guards taps, which the client's goroutine reads.
	mutex sync.Mutex
	taps  []*tap
}

// update makes the device match the choice. After an error, the next call starts over.
func (d *soundDevice) update(chosen soundProgram) soundState {
	if d.client == nil && d.connect() != nil {
		d.disconnect()
		return soundState{Problem: "Can't reach PulseAudio or PipeWire."}
	}
	var inputs proto.GetSinkInputInfoListReply
	err := d.client.Request(&proto.GetSinkInputInfoList{}, &inputs)
	var state soundState
	var wanted []uint32
	for _, input := range inputs {
		program := programOf(input)
		if program == (soundProgram{}) {
			continue
		}
		if !slices.Contains(state.Programs, program) {
			state.Programs = append(state.Programs, program)
		}
		if program == chosen {
			wanted = append(wanted, input.SinkInputIndex)
		}
	}
	slices.SortFunc(state.Programs, func(a, b soundProgram) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Binary, b.Binary))
	})
	d.closeTaps(wanted)
	if err == nil && chosen != d.program {
		err = d.replaceDevice(chosen)
	}
	if err != nil {
		state.Problem = "Can't create the device. Retrying."
		d.disconnect()
		return state
	}
	d.openTaps(wanted)
	return state
}

func (d *soundDevice) connect() error {
	client, conn, err := proto.Connect("")
	if err != nil {
		return err
	}
	d.client = client
	d.conn = conn
	client.SetTimeout(soundTimeout)
	client.Callback = d.handle
	properties := proto.PropList{
		"application.name":       proto.PropListString(title),
		"application.process.id": proto.PropListString(fmt.Sprint(os.Getpid())),
	}
	if err := client.Request(&proto.SetClientName{Props: properties}, &proto.SetClientNameReply{}); err != nil {
		return err
	}
	// A device is left over if both processes were killed.
	return d.replaceDevice(soundProgram{})
}

// disconnect also ends all taps, because they belong to the connection.
func (d *soundDevice) disconnect() {
	if d.conn != nil {
		d.conn.Close()
	}
	d.client = nil
	d.conn = nil
	d.mutex.Lock()
	defer d.mutex.Unlock()
	d.taps = nil
	d.mixer.clear()
}

func (d *soundDevice) replaceDevice(program soundProgram) error {
	var modules proto.GetModuleInfoListReply
	if err := d.client.Request(&proto.GetModuleInfoList{}, &modules); err != nil {
		return err
	}
	d.endRecordings()
	for _, module := range modules {
		if strings.HasPrefix(module.ModuleArgs, "source_name="+sourceName+" ") {
			_ = d.client.Request(&proto.UnloadModule{ModuleIndex: module.ModuleIndex}, nil) // It may be gone.
		}
	}
	if d.stopFeeding != nil {
		d.stopFeeding()
		d.stopFeeding = nil
	}
	d.program = program
	if program == (soundProgram{}) {
		return nil
	}
	// The server lets everybody open its FIFO, so that exists only briefly, in a private directory.
	directory, err := os.MkdirTemp(runtimePath(""), "hearth-stream-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(directory)
	fifo := filepath.Join(directory, "sound")
	arguments := fmt.Sprintf(`source_name=%s file="%s" format=float32le rate=%d channels=2 source_properties="device.description='%s'"`,
		sourceName, fifo, sampleRate, devicePrefix+withoutQuotes.Replace(program.Name))
	if err := d.client.Request(&proto.LoadModule{Name: "module-pipe-source", Args: arguments}, &proto.LoadModuleReply{}); err != nil {
		return err
	}
	d.stopFeeding, err = d.mixer.feed(fifo)
	return err
}

// endRecordings precedes the device's removal, after which the server would give its listeners the microphone.
func (d *soundDevice) endRecordings() {
	var source proto.GetSourceInfoReply
	if d.client.Request(&proto.GetSourceInfo{SourceIndex: proto.Undefined, SourceName: sourceName}, &source) != nil {
		return
	}
	var outputs proto.GetSourceOutputInfoListReply
	_ = d.client.Request(&proto.GetSourceOutputInfoList{}, &outputs) // The next request fails too.
	for _, output := range outputs {
		if output.SourceIndex == source.SourceIndex {
			_ = d.client.Request(&proto.KillSourceOutput{SourceOutputIndex: output.SourceOutpuIndex}, nil)
		}
	}
}

// closeTaps keeps only the working taps of the wanted streams.
func (d *soundDevice) closeTaps(wanted []uint32) {
	var closed []*tap
	d.mutex.Lock()
	d.taps = slices.DeleteFunc(d.taps, func(t *tap) bool {
		isStale := t.isBroken || !slices.Contains(wanted, t.input)
		if isStale {
			closed = append(closed, t)
		}
		return isStale
	})
	d.mutex.Unlock()
	for _, t := range closed {
		_ = d.client.Request(&proto.DeleteRecordStream{StreamIndex: t.record}, nil) // It may have ended.
		d.mixer.remove(t.record)
	}
}

func (d *soundDevice) openTaps(wanted []uint32) {
	// Without these, PipeWire would replace a vanished stream with the microphone.
	properties := proto.PropList{
		"media.name":          proto.PropListString("Stream sound"),
		"node.dont-fallback":  proto.PropListString("true"),
		"node.dont-reconnect": proto.PropListString("true"),
	}
	for _, input := range wanted {
		if slices.ContainsFunc(d.taps, func(t *tap) bool { return t.input == input }) {
			continue
		}
		var record proto.CreateRecordStreamReply
		err := d.client.Request(&proto.CreateRecordStream{
			SampleSpec: sampleSpec, ChannelMap: stereo, ChannelVolumes: proto.ChannelVolumes{uint32(proto.VolumeNorm), uint32(proto.VolumeNorm)},
			SourceIndex: proto.Undefined, DirectOnInputIndex: input, NoMove: true, Properties: properties,
			BufferMaxLength: 250 * bytesPerMs, BufferFragSize: 20 * bytesPerMs, AdjustLatency: true,
		}, &record)
		if err != nil {
			// The stream has just ended. The device must stay, because a browser may be using it.
			continue
		}
		d.mutex.Lock()
		d.taps = append(d.taps, &tap{input: input, record: record.StreamIndex})
		d.mutex.Unlock()
	}
}

// handle runs in the client's goroutine, so it must not make requests.
func (d *soundDevice) handle(message any) {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	for _, t := range d.taps {
		switch message := message.(type) {
		case *proto.DataPacket:
			if message.StreamIndex == t.record && !t.isBroken {
				d.mixer.add(t.record, message.Data)
			}
		case *proto.RecordStreamKilled:
			// PulseAudio ends the tap when the program moves to another output.
			t.isBroken = t.isBroken || message.StreamIndex == t.record
		}
	}
}
