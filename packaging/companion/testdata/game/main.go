// A Windows game for the test under Wine. It reports an activity, and runs until its input ends.
// With an argument, it stands in for Discord on that pipe instead, and prints what games send.
package main

import (
	"encoding/binary"
	"fmt"
	"io"
	"os"

	"golang.org/x/sys/windows"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func send(pipe *os.File, op uint32, body string) {
	header := must(binary.Append(nil, binary.LittleEndian, []uint32{op, uint32(len(body))}))
	must(pipe.Write(append(header, body...)))
}

func printFrame(pipe *os.File) {
	header := make([]byte, 8)
	must(io.ReadFull(pipe, header))
	must(io.CopyN(os.Stdout, pipe, int64(binary.LittleEndian.Uint32(header[4:]))))
}

func main() {
	const prefix = `\\.\pipe\discord-ipc-`
	if len(os.Args) > 1 {
		name := windows.StringToUTF16Ptr(prefix + os.Args[1])
		handle := must(windows.CreateNamedPipe(name, windows.PIPE_ACCESS_DUPLEX, 0, 1, 4096, 4096, 0, nil))
		fmt.Println("listening")
		go func() {
			_ = windows.ConnectNamedPipe(handle, nil) // It fails if the game was faster.
			pipe := os.NewFile(uintptr(handle), "game")
			printFrame(pipe)
			send(pipe, 1, `{"cmd": "DISPATCH", "evt": "READY"}`)
			printFrame(pipe)
		}()
	} else {
		pipe := must(os.OpenFile(prefix+"0", os.O_RDWR, 0))
		defer pipe.Close()
		send(pipe, 0, `{"v": 1, "client_id": "1"}`)
		printFrame(pipe)
		send(pipe, 1, `{"cmd": "SET_ACTIVITY", "nonce": "1", "args": {"activity": {"details": "Level 3"}}}`)
		printFrame(pipe)
	}
	must(io.ReadAll(os.Stdin))
}
