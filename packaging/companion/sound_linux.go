// An input device with one program's sound, on PulseAudio or PipeWire.
//
// The program's streams are only listened to, as a volume meter does. They are never moved, so the
// player hears no delay, and no failure here can silence them.

package main

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/jfreymuth/pulse/proto"
)

const (
	// The web client preselects the device with this prefix.
	devicePrefix   = "Hearth stream: "
	mixName        = "hearth_stream_mix"
	mixDescription = title + " (internal)"
	sourceName     = "hearth_stream"

	sampleRate     = 48_000
	bytesPerMs     = sampleRate / 1000 * 2 * 4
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
	playback uint32
	isBroken bool
}

type soundDevice struct {
	client *proto.Client
	conn   io.Closer
	// program is the one for which the device exists.
	program soundProgram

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
	if err == nil {
		err = d.openTaps(wanted)
	}
	if err != nil {
		state.Problem = "Can't create the device. Retrying."
		d.disconnect()
	} else if d.muteWhileShared(inputs) {
		state.Problem = "Paused, because your sound plays on " + mixDescription + ". Choose another output."
	}
	return state
}

// muteWhileShared reports whether other programs play into the mix, which viewers must not hear.
// The server sends them all there, with the call, when the last real output is unplugged.
func (d *soundDevice) muteWhileShared(inputs proto.GetSinkInputInfoListReply) bool {
	var mix proto.GetSinkInfoReply
	if d.program == (soundProgram{}) || d.client.Request(&proto.GetSinkInfo{SinkIndex: proto.Undefined, SinkName: mixName}, &mix) != nil {
		return false
	}
	isShared := slices.ContainsFunc(inputs, func(input *proto.GetSinkInputInfoReply) bool {
		return input.SinkIndex == mix.SinkIndex && input.Properties["application.name"].String() != title
	})
	// The server may restore an earlier device's mute, so only its state counts. The next update retries.
	var source proto.GetSourceInfoReply
	if d.client.Request(&proto.GetSourceInfo{SourceIndex: proto.Undefined, SourceName: sourceName}, &source) == nil && source.Mute != isShared {
		_ = d.client.Request(&proto.SetSourceMute{SourceIndex: source.SourceIndex, Mute: isShared}, nil)
	}
	return isShared
}

func (d *soundDevice) connect() error {
	client, conn, err := proto.Connect("")
	if err != nil {
		return err
	}
	d.client = client
	d.conn = conn
	client.SetTimeout(soundTimeout)
	client.Callback = func(message any) { d.handle(client, message) }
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
}

func (d *soundDevice) replaceDevice(program soundProgram) error {
	var modules proto.GetModuleInfoListReply
	if err := d.client.Request(&proto.GetModuleInfoList{}, &modules); err != nil {
		return err
	}
	d.endRecordings()
	// The source goes first. Without the mix, the server could attach it to a microphone.
	for _, argument := range []string{"source_name=" + sourceName + " ", "sink_name=" + mixName + " "} {
		for _, module := range modules {
			if strings.HasPrefix(module.ModuleArgs, argument) {
				_ = d.client.Request(&proto.UnloadModule{ModuleIndex: module.ModuleIndex}, nil) // It may be gone.
			}
		}
	}
	d.program = program
	if program == (soundProgram{}) {
		return nil
	}
	mix := fmt.Sprintf(`sink_name=%s rate=%d channels=2 norewinds=1 sink_properties="device.description='%s'"`,
		mixName, sampleRate, mixDescription)
	if err := d.client.Request(&proto.LoadModule{Name: "module-null-sink", Args: mix}, &proto.LoadModuleReply{}); err != nil {
		return err
	}
	// Chromium doesn't list monitors, so the mix needs a source of its own.
	source := fmt.Sprintf(`source_name=%s master=%s.monitor channels=2 source_properties="device.description='%s'"`,
		sourceName, mixName, devicePrefix+withoutQuotes.Replace(program.Name))
	return d.client.Request(&proto.LoadModule{Name: "module-remap-source", Args: source}, &proto.LoadModuleReply{})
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
		// The server may have ended either stream.
		_ = d.client.Request(&proto.DeleteRecordStream{StreamIndex: t.record}, nil)
		_ = d.client.Request(&proto.DeletePlaybackStream{StreamIndex: t.playback}, nil)
	}
}

func (d *soundDevice) openTaps(wanted []uint32) error {
	// Without these, PipeWire would replace a vanished stream with the microphone, or the mix with the speakers.
	properties := proto.PropList{
		"media.name":          proto.PropListString("Stream sound"),
		"node.dont-fallback":  proto.PropListString("true"),
		"node.dont-reconnect": proto.PropListString("true"),
	}
	for _, input := range wanted {
		if slices.ContainsFunc(d.taps, func(t *tap) bool { return t.input == input }) {
			continue
		}
		var playback proto.CreatePlaybackStreamReply
		err := d.client.Request(&proto.CreatePlaybackStream{
			SampleSpec: sampleSpec, ChannelMap: stereo, ChannelVolumes: proto.ChannelVolumes{uint32(proto.VolumeNorm), uint32(proto.VolumeNorm)},
			SinkIndex: proto.Undefined, SinkName: mixName, SyncID: input, NoMove: true, Properties: properties,
			// The maximum bounds the delay if the two devices' clocks drift apart.
			BufferMaxLength: 250 * bytesPerMs, BufferTargetLength: 100 * bytesPerMs,
			BufferPrebufferLength: 60 * bytesPerMs, BufferMinimumRequest: 20 * bytesPerMs, EarlyRequests: true,
		}, &playback)
		if err != nil {
			return err
		}
		var record proto.CreateRecordStreamReply
		err = d.client.Request(&proto.CreateRecordStream{
			SampleSpec: sampleSpec, ChannelMap: stereo, ChannelVolumes: proto.ChannelVolumes{uint32(proto.VolumeNorm), uint32(proto.VolumeNorm)},
			SourceIndex: proto.Undefined, DirectOnInputIndex: input, NoMove: true, Properties: properties,
			BufferMaxLength: 250 * bytesPerMs, BufferFragSize: 20 * bytesPerMs, AdjustLatency: true,
		}, &record)
		if err != nil {
			// The stream has just ended. The device must stay, because a browser may be using it.
			_ = d.client.Request(&proto.DeletePlaybackStream{StreamIndex: playback.StreamIndex}, nil)
			continue
		}
		d.mutex.Lock()
		d.taps = append(d.taps, &tap{input: input, record: record.StreamIndex, playback: playback.StreamIndex})
		d.mutex.Unlock()
	}
	return nil
}

// handle runs in the client's goroutine, so it must not make requests.
func (d *soundDevice) handle(client *proto.Client, message any) {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	for _, t := range d.taps {
		switch message := message.(type) {
		case *proto.DataPacket:
			if message.StreamIndex == t.record && !t.isBroken {
				_ = client.Send(t.playback, message.Data) // The next update notices a lost connection.
			}
		case *proto.RecordStreamKilled:
			// PulseAudio ends the tap when the program moves to another output.
			t.isBroken = t.isBroken || message.StreamIndex == t.record
		case *proto.PlaybackStreamKilled:
			t.isBroken = t.isBroken || message.StreamIndex == t.playback
		}
	}
}
