package main

import (
	"bufio"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/godbus/dbus/v5"
)

const mockSession = dbus.ObjectPath(portalPath + "/session/1")

// startBus runs a private session bus that can't activate the machine's services.
func startBus(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "bus.conf")
	check(t, os.WriteFile(file, []byte(`<busconfig><listen>unix:tmpdir=/tmp</listen><policy context="default">
		<allow own="*"/><allow send_destination="*"/><allow receive_sender="*"/></policy></busconfig>`), 0o600))
	daemon := exec.Command("dbus-daemon", "--config-file", file, "--print-address")
	out, err := daemon.StdoutPipe()
	check(t, err)
	check(t, daemon.Start())
	t.Cleanup(func() { _ = daemon.Process.Signal(os.Interrupt); _ = daemon.Wait() })
	address, err := bufio.NewReader(out).ReadString('\n')
	check(t, err)
	t.Setenv("DBUS_SESSION_BUS_ADDRESS", strings.TrimSpace(address))
	t.Setenv("XDG_DATA_HOME", dir)
}

type mockPortal struct {
	conn   *dbus.Conn
	status uint32
	bound  chan []shortcut
	// omitsList leaves the shortcuts out of the response.
	omitsList bool
}

func startPortal(t *testing.T, status uint32) mockPortal {
	return servePortal(t, mockPortal{status: status})
}

func servePortal(t *testing.T, mock mockPortal) mockPortal {
	conn, err := dbus.ConnectSessionBus()
	check(t, err)
	mock.conn, mock.bound = conn, make(chan []shortcut, maxPortalFailures)
	check(t, conn.Export(mock, portalPath, globalShortcuts))
	check(t, conn.Export(mock, portalPath, "org.freedesktop.DBus.Properties"))
	_, err = conn.RequestName(portalName, 0)
	check(t, err)
	return mock
}

func (m mockPortal) Get(_, _ string) (dbus.Variant, *dbus.Error) {
	return dbus.MakeVariant(uint32(1)), nil
}

func (m mockPortal) respond(given map[string]dbus.Variant, status uint32, results options) (dbus.ObjectPath, *dbus.Error) {
	handle := dbus.ObjectPath(portalPath + "/request/" + given["handle_token"].Value().(string))
	_ = m.conn.Emit(handle, requestResponse, status, results)
	return handle, nil
}

func (m mockPortal) CreateSession(given map[string]dbus.Variant) (dbus.ObjectPath, *dbus.Error) {
	return m.respond(given, 0, options{"session_handle": string(mockSession)})
}

func (m mockPortal) BindShortcuts(_ dbus.ObjectPath, wanted []shortcut, _ string, given map[string]dbus.Variant) (dbus.ObjectPath, *dbus.Error) {
	defer func() { m.bound <- wanted }()
	if m.omitsList {
		return m.respond(given, m.status, options{})
	}
	return m.respond(given, m.status, options{"shortcuts": wanted})
}

func (m mockPortal) emit(member string, session dbus.ObjectPath, id string) {
	_ = m.conn.Emit(portalPath, globalShortcuts+"."+member, session, id, uint64(0), options{})
}

func TestPortalKeysArriveInOrderAndEndWithTheSession(t *testing.T) {
	for name, end := range map[string]func(mockPortal){
		"crash": func(m mockPortal) { m.conn.Close() },
		"close": func(m mockPortal) { _ = m.conn.Emit(mockSession, sessionClosed, options{}) },
		"rebind": func(m mockPortal) {
			_ = m.conn.Emit(portalPath, globalShortcuts+".ShortcutsChanged", mockSession, []shortcut{})
		},
	} {
		t.Run(name, func(t *testing.T) {
			startBus(t)
			equal(t, hasPortal(), false)
			mock := startPortal(t, 0)
			equal(t, hasPortal(), true)
			events := watchInput(t, portal{})
			equal(t, len(receive(t, mock.bound)), 3)
			mock.emit("Activated", "/another/session", "mute")
			for range 50 {
				mock.emit("Activated", mockSession, "talk")
				mock.emit("Deactivated", mockSession, "talk")
				mock.emit("Activated", mockSession, "talk")
			}
			for i := range 101 {
				equal(t, receive(t, events), keyEvent{talk, i%2 == 0})
			}
			end(mock)
			equal(t, receive(t, events), keyEvent{talk, false})
		})
	}
}

func TestKeysWorkDespiteAnOddResponse(t *testing.T) {
	for name, mock := range map[string]mockPortal{"GNOME 48": {status: 2}, "no list": {omitsList: true}} {
		t.Run(name, func(t *testing.T) {
			startBus(t)
			mock = servePortal(t, mock)
			events := watchInput(t, portal{})
			receive(t, mock.bound)
			mock.emit("Activated", mockSession, "talk")
			equal(t, receive(t, events), keyEvent{talk, true})
		})
	}
}

func TestABrokenBackendIsRetriedAndThenReported(t *testing.T) {
	startBus(t)
	mock := servePortal(t, mockPortal{status: 2, omitsList: true})
	equal(t, errors.Is(portal{}.watch(t.Context(), nil), errPortalFailed), true)
	equal(t, len(mock.bound), maxPortalFailures)
}

func TestADeclinedDialogIsNotRepeated(t *testing.T) {
	startBus(t)
	startPortal(t, 1)
	equal(t, errors.Is(portal{}.watch(t.Context(), nil), errDeclined), true)
}

func TestALostReleaseTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		session, events := portalSession{signals: make(chan *dbus.Signal)}, make(chan keyEvent, 10)
		defer close(session.signals)
		go session.watch(func(event keyEvent) { events <- event })
		for range 2 {
			start := time.Now()
			session.signals <- &dbus.Signal{Name: globalShortcuts + ".Activated", Body: []any{session.handle, "talk"}}
			equal(t, <-events, keyEvent{talk, true})
			equal(t, <-events, keyEvent{talk, false})
			equal(t, time.Since(start), maxHold)
		}
	})
}
