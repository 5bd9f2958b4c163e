// The named pipe that games look for on Windows.

package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"unsafe"

	"golang.org/x/sys/windows"
)

const (
	pipeSlots       = 10
	pipeBufferBytes = 64 << 10
	// Libraries probe the pipe and reopen it at once, which fails unless another instance is waiting.
	waitingInstances = 4
)

func pipePath(slot int) string { return fmt.Sprint(`\\.\pipe\discord-ipc-`, slot) }

type gameListener struct {
	serve func(conn io.ReadWriteCloser, pid int)
	// closing is an event, or 0 until the pipe is claimed.
	closing windows.Handle
}

// claim takes the first pipe, which games prefer. A Discord that starts later takes the second one.
func (l *gameListener) claim() error {
	if l.closing != 0 {
		return nil
	}
	pipe, err := createPipe(windows.FILE_FLAG_FIRST_PIPE_INSTANCE)
	if err != nil {
		// Unlike a socket, another program's pipe can't be renamed.
		return errors.New("Discord receives the game status. Restart Discord to share it")
	}
	if l.closing, err = windows.CreateEvent(nil, 1, 0, nil); err != nil {
		windows.CloseHandle(pipe)
		return err
	}
	go l.accept(pipe)
	for range waitingInstances - 1 {
		if pipe, err := createPipe(0); err == nil {
			go l.accept(pipe)
		}
	}
	return nil
}

func createPipe(flags uint32) (windows.Handle, error) {
	user, err := windows.GetCurrentProcessToken().GetTokenUser()
	if err != nil {
		return 0, err
	}
	// The default would let other users in, and keep games out if this program runs as administrator.
	access, err := windows.SecurityDescriptorFromString("D:P(A;;GA;;;" + user.User.Sid.String() + ")")
	if err != nil {
		return 0, err
	}
	attributes := windows.SecurityAttributes{SecurityDescriptor: access}
	attributes.Length = uint32(unsafe.Sizeof(attributes))
	flags |= windows.PIPE_ACCESS_DUPLEX | windows.FILE_FLAG_OVERLAPPED
	return windows.CreateNamedPipe(windows.StringToUTF16Ptr(pipePath(0)), flags, windows.PIPE_REJECT_REMOTE_CLIENTS,
		windows.PIPE_UNLIMITED_INSTANCES, pipeBufferBytes, pipeBufferBytes, 0, &attributes)
}

func (l *gameListener) accept(pipe windows.Handle) {
	for l.waitForGame(pipe) {
		next, err := createPipe(0)
		var pid uint32
		_ = windows.GetNamedPipeClientProcessId(pipe, &pid) // Without it, the game has no name.
		go l.serve(os.NewFile(uintptr(pipe), "game"), int(pid))
		if err != nil {
			return
		}
		pipe = next
	}
	windows.CloseHandle(pipe)
}

// waitForGame returns false once the listener closes.
func (l *gameListener) waitForGame(pipe windows.Handle) bool {
	connected, err := windows.CreateEvent(nil, 1, 0, nil)
	if err != nil {
		return false
	}
	defer windows.CloseHandle(connected)
	operation := &windows.Overlapped{HEvent: connected}
	if windows.ConnectNamedPipe(pipe, operation) != windows.ERROR_IO_PENDING {
		return true // A game was faster, and may already be gone.
	}
	event, _ := windows.WaitForMultipleObjects([]windows.Handle{l.closing, connected}, false, windows.INFINITE)
	_ = windows.CancelIoEx(pipe, operation)
	// Windows writes to `operation` until it has ended.
	_ = windows.GetOverlappedResult(pipe, operation, new(uint32), true)
	return event == windows.WAIT_OBJECT_0+1
}

// close leaves the event's handle open, because the goroutines still read it.
func (l *gameListener) close() {
	if l.closing != 0 {
		_ = windows.SetEvent(l.closing)
	}
}

// dialDiscord returns nil if no Discord is running.
func dialDiscord() io.ReadWriteCloser {
	// The pipe's owner may be another user, who must not be able to act as this one.
	const flags = windows.FILE_FLAG_OVERLAPPED | windows.SECURITY_SQOS_PRESENT | windows.SECURITY_ANONYMOUS
	for slot := 1; slot < pipeSlots; slot++ {
		path := windows.StringToUTF16Ptr(pipePath(slot))
		pipe, err := windows.CreateFile(path, windows.GENERIC_READ|windows.GENERIC_WRITE, 0, nil, windows.OPEN_EXISTING, flags, 0)
		if err == nil {
			return os.NewFile(uintptr(pipe), "Discord")
		}
	}
	return nil
}

// commandLine returns only the program's path.
func commandLine(pid int) []string {
	process, err := windows.OpenProcess(windows.PROCESS_QUERY_LIMITED_INFORMATION, false, uint32(pid))
	if err != nil {
		return nil
	}
	defer windows.CloseHandle(process)
	path := make([]uint16, windows.MAX_LONG_PATH)
	length := uint32(len(path))
	if windows.QueryFullProcessImageName(process, 0, &path[0], &length) != nil {
		return nil
	}
	return []string{windows.UTF16ToString(path)}
}
