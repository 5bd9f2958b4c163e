// Key and mouse button state on X11. Keycodes don't depend on the layout or on modifiers.

package main

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/jezek/xgb"
	"github.com/jezek/xgb/xproto"
)

const (
	escapeKey key = 9
	// Mouse button N is buttonBase + N.
	buttonBase key = 256

	// The core protocol lacks the side buttons, and xgb lacks XInput 2.
	xiQueryPointer  = 40
	xiQueryVersion  = 47
	xiCorePointer   = 2
	xiButtonsOffset = 56
)

var errDisplayClosed = errors.New("the display has closed")

var keysymNames = map[xproto.Keysym]string{
	0x20: "Space", 0xfe03: "AltGr", 0xff08: "Backspace", 0xff09: "Tab", 0xff0d: "Enter", 0xff13: "Pause",
	0xff14: "Scroll Lock", 0xff50: "Home", 0xff55: "Page Up", 0xff56: "Page Down", 0xff57: "End",
	0xff63: "Insert", 0xff67: "Menu", 0xff7f: "Num Lock", 0xffe1: "Left Shift", 0xffe2: "Right Shift",
	0xffe3: "Left Ctrl", 0xffe4: "Right Ctrl", 0xffe5: "Caps Lock", 0xffe9: "Left Alt", 0xffea: "Right Alt",
	0xffeb: "Super", 0xffff: "Delete",
}

type x11Keyboard struct {
	conn   *xgb.Conn
	root   xproto.Window
	xinput byte
}

func openX11() (*x11Keyboard, error) {
	xgb.Logger.SetOutput(io.Discard)
	conn, err := xgb.NewConn()
	if err != nil {
		return nil, err
	}
	// Layout changes reach every client, and a full event queue would block replies.
	go func() {
		for {
			if event, err := conn.WaitForEvent(); event == nil && err == nil {
				return
			}
		}
	}()
	const name = "XInputExtension"
	extension, err := xproto.QueryExtension(conn, uint16(len(name)), name).Reply()
	if err != nil || extension == nil || !extension.Present {
		return nil, errors.New("the X server lacks XInput")
	}
	x := &x11Keyboard{conn, xproto.Setup(conn).DefaultScreen(conn).Root, extension.MajorOpcode}
	_, err = x.requestXInput(xiQueryVersion, 2)
	return x, err
}

func (x *x11Keyboard) requestXInput(opcode byte, words ...uint32) ([]byte, error) {
	request := make([]byte, 4+4*len(words))
	request[0], request[1] = x.xinput, opcode
	xgb.Put16(request[2:], uint16(1+len(words)))
	for i, word := range words {
		xgb.Put32(request[4+4*i:], word)
	}
	cookie := x.conn.NewCookie(true, true)
	x.conn.NewRequest(request, cookie)
	return cookie.Reply()
}

func (x *x11Keyboard) pressed(keys []key) ([]key, error) {
	keymap, err := xproto.QueryKeymap(x.conn).Reply()
	if err != nil || keymap == nil {
		return nil, errDisplayClosed
	}
	bits := keymap.Keys
	if slices.ContainsFunc(keys, func(k key) bool { return k >= buttonBase }) {
		pointer, err := x.requestXInput(xiQueryPointer, uint32(x.root), xiCorePointer)
		if err != nil || len(pointer) < xiButtonsOffset {
			return nil, errDisplayClosed
		}
		bits = append(bits, pointer[xiButtonsOffset:]...)
	}
	var down []key
	for _, k := range keys {
		if int(k/8) < len(bits) && bits[k/8]>>(k%8)&1 == 1 {
			down = append(down, k)
		}
	}
	return down, nil
}

func (x *x11Keyboard) bindable() []key {
	var keys []key
	for k := range buttonBase + 32 {
		if k < buttonBase || k == buttonBase+2 || k >= buttonBase+8 {
			keys = append(keys, k)
		}
	}
	return keys
}

func (x *x11Keyboard) name(k key) string {
	if k == buttonBase+2 {
		return "Middle mouse button"
	} else if k >= buttonBase {
		return fmt.Sprintf("Mouse %d", k-buttonBase-4) // Games don't count the wheel's four buttons.
	}
	mapping, err := xproto.GetKeyboardMapping(x.conn, xproto.Keycode(k), 1).Reply()
	if err == nil && mapping != nil && len(mapping.Keysyms) > 0 {
		const f1, f24 = 0xffbe, 0xffd5
		switch symbol := mapping.Keysyms[0]; {
		case keysymNames[symbol] != "":
			return keysymNames[symbol]
		case symbol >= f1 && symbol <= f24:
			return fmt.Sprintf("F%d", symbol-f1+1)
		case symbol > ' ' && symbol <= 0xff:
			return strings.ToUpper(string(rune(symbol)))
		}
	}
	return fmt.Sprintf("Key %d", k)
}
