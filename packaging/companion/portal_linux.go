// Shortcuts on Wayland, through the desktop's GlobalShortcuts portal.

package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/godbus/dbus/v5"
)

const (
	appID           = "org.hearth.Companion"
	portalName      = "org.freedesktop.portal.Desktop"
	portalPath      = "/org/freedesktop/portal/desktop"
	globalShortcuts = "org.freedesktop.portal.GlobalShortcuts"
	requestResponse = "org.freedesktop.portal.Request.Response"
	sessionClosed   = "org.freedesktop.portal.Session.Closed"
	busName         = "org.freedesktop.DBus"

	responseSuccess, responseCanceled = 0, 1
	// A desktop's backend can fail while it starts. Each attempt may show a dialog, though.
	maxPortalFailures = 3

	// The portal can't be asked whether a key is still down, so a lost release would keep the microphone open.
	maxHold = 2 * time.Minute
)

var (
	errDeclined     = errors.New("the desktop didn't allow the shortcuts")
	errPortalFailed = errors.New("the desktop couldn't set up the shortcuts")
	errPortalClosed = errors.New("the desktop portal has closed")

	suggestedKeys = map[action]string{talk: "F8", mute: "F9", deafen: "F10"}
)

type options = map[string]any

type shortcut struct {
	ID      string
	Options map[string]dbus.Variant
}

type portal struct{}

func hasPortal() bool {
	conn, err := dbus.ConnectSessionBus()
	if err != nil {
		return false
	}
	defer conn.Close()
	_, err = conn.Object(portalName, portalPath).GetProperty(globalShortcuts + ".version")
	return err == nil
}

// The desktop asks for the keys and stores them.
func (portal) hasKeys() bool { return true }

func (portal) chooseKeys(ui ui) error {
	ui.tell("On Wayland, change the keys for Hearth Companion in your desktop's shortcut settings.")
	return nil
}

func (portal) watch(ctx context.Context, emit func(keyEvent)) error {
	if err := installDesktopEntry(); err != nil {
		report("Can't add Hearth Companion to the application menu: %v.", err)
	}
	for failures := 0; ; {
		err := watchPortalSession(ctx, emit)
		if errors.Is(err, errPortalFailed) {
			failures++
		} else {
			failures = 0
		}
		if ctx.Err() != nil {
			return nil
		} else if errors.Is(err, errDeclined) {
			return err
		} else if failures == maxPortalFailures {
			return fmt.Errorf("%w. Update its portal, or start Hearth Companion with --x11", err)
		}
		report("Lost the shortcuts (%v). Retrying.", err)
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(retryInterval):
		}
	}
}

func watchPortalSession(ctx context.Context, emit func(keyEvent)) error {
	// The default handler can reorder a press and its release.
	conn, err := dbus.ConnectSessionBus(dbus.WithContext(ctx), dbus.WithSignalHandler(dbus.NewSequentialSignalHandler()))
	if err != nil {
		return err
	}
	defer conn.Close()
	session := portalSession{conn: conn, signals: make(chan *dbus.Signal)}
	if err := session.open(); err != nil {
		return err
	}
	return session.watch(emit)
}

type portalSession struct {
	conn    *dbus.Conn
	signals chan *dbus.Signal
	owner   string
	handle  dbus.ObjectPath
}

func (s *portalSession) open() error {
	// This starts the portal. Older ones have no registry and need none, so an error is fine.
	s.conn.Object(portalName, portalPath).Call("org.freedesktop.host.portal.Registry.Register", 0, appID, options{})
	s.conn.Signal(s.signals)
	if err := errors.Join(
		s.conn.AddMatchSignal(dbus.WithMatchSender(portalName)),
		s.conn.AddMatchSignal(dbus.WithMatchMember("NameOwnerChanged"), dbus.WithMatchArg(0, portalName)),
		s.conn.BusObject().Call(busName+".GetNameOwner", 0, portalName).Store(&s.owner),
	); err != nil {
		return err
	}
	// KDE files the keys under the session token if it can't identify the application.
	results, err := s.request("CreateSession", options{"handle_token": rand.Text(), "session_handle_token": "hearth_companion"})
	if err != nil {
		return err
	}
	s.handle = dbus.ObjectPath(fmt.Sprint(results["session_handle"].Value())) // A string or a path.
	var wanted []shortcut
	for _, action := range actions {
		wanted = append(wanted, shortcut{string(action), map[string]dbus.Variant{
			"description":       dbus.MakeVariant(labels[action]),
			"preferred_trigger": dbus.MakeVariant(suggestedKeys[action]),
		}})
	}
	if results, err = s.request("BindShortcuts", s.handle, wanted, "", options{"handle_token": rand.Text()}); err != nil {
		return err
	}
	// Desktops can omit shortcuts that work, list obsolete ones, or leave the keys to a config file.
	triggers := map[action]string{}
	for _, binding := range boundShortcuts(results) {
		triggers[action(binding.ID)], _ = binding.Options["trigger_description"].Value().(string)
	}
	for _, action := range actions {
		hint := fmt.Sprintf("choose a key in your desktop's shortcut settings (%s:%s)", appID, action)
		report("%s: %s", labels[action], cmp.Or(triggers[action], hint))
	}
	return nil
}

func (s *portalSession) watch(emit func(keyEvent)) error {
	held := heldActions{}
	defer held.releaseAll(emit)
	var timeout <-chan time.Time
	for {
		if !held[talk] {
			timeout = nil
		} else if timeout == nil {
			timeout = time.After(maxHold)
		}
		signal, err := s.next(timeout)
		if errors.Is(err, os.ErrDeadlineExceeded) {
			report("Released the talk key after %.0f minutes. Press it again to keep talking.", maxHold.Minutes())
			held.set(talk, false, emit)
			continue
		} else if err != nil {
			return err
		}
		if len(signal.Body) < 2 || signal.Body[0] != any(s.handle) {
			continue
		}
		id, _ := signal.Body[1].(string)
		switch member := strings.TrimPrefix(signal.Name, globalShortcuts+"."); {
		case member == "ShortcutsChanged": // The old keys' releases won't arrive.
			held.releaseAll(emit)
		case labels[action(id)] != "":
			held.set(action(id), member == "Activated", emit)
		}
	}
}

// request calls a portal method and waits for its response, which may involve a dialog.
func (s *portalSession) request(method string, args ...any) (map[string]dbus.Variant, error) {
	var handle dbus.ObjectPath
	if err := s.conn.Object(s.owner, portalPath).Call(globalShortcuts+"."+method, 0, args...).Store(&handle); err != nil {
		return nil, err
	}
	for {
		signal, err := s.next(nil)
		if err != nil {
			return nil, err
		}
		if signal.Path == handle && signal.Name == requestResponse {
			var status uint32
			var results map[string]dbus.Variant
			if err := dbus.Store(signal.Body, &status, &results); err != nil {
				return nil, err
			}
			switch {
			case status == responseCanceled:
				return nil, errDeclined
			// GNOME 48 reports a failure along with the shortcuts that it has bound.
			case status == responseSuccess || len(boundShortcuts(results)) > 0:
				return results, nil
			default:
				return nil, errPortalFailed
			}
		}
	}
}

func boundShortcuts(results map[string]dbus.Variant) (bound []shortcut) {
	if list, ok := results["shortcuts"]; !ok || list.Store(&bound) != nil {
		return nil
	}
	return bound
}

// next returns the portal's next signal. Other programs on the bus can't press keys.
func (s *portalSession) next(timeout <-chan time.Time) (*dbus.Signal, error) {
	for {
		select {
		case <-timeout:
			return nil, os.ErrDeadlineExceeded
		case signal, open := <-s.signals:
			if !open || signal.Name == busName+".NameOwnerChanged" || (signal.Name == sessionClosed && signal.Path == s.handle) {
				return nil, errPortalClosed
			}
			if signal.Sender == s.owner {
				return signal, nil
			}
		}
	}
}
