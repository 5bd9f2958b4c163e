// Key and mouse button state on Windows.

package main

import (
	"fmt"
	"slices"
	"unsafe"

	"golang.org/x/sys/windows"
)

const (
	escapeKey key = windows.VK_ESCAPE
	// Character keys are scanBase + scan code, because layouts move their virtual-key codes.
	scanBase key = 256

	virtualToScan = 0
	scanToVirtual = 1
)

var (
	user32           = windows.NewLazySystemDLL("user32.dll")
	getAsyncKeyState = user32.NewProc("GetAsyncKeyState")
	getKeyNameText   = user32.NewProc("GetKeyNameTextW")
	mapVirtualKeyEx  = user32.NewProc("MapVirtualKeyExW")
)

// Shift and Num Lock turn numpad keys into navigation keys, so those count too.
var numpadAliases = map[key]key{
	windows.VK_NUMPAD0: windows.VK_INSERT, windows.VK_NUMPAD1: windows.VK_END, windows.VK_NUMPAD2: windows.VK_DOWN,
	windows.VK_NUMPAD3: windows.VK_NEXT, windows.VK_NUMPAD4: windows.VK_LEFT, windows.VK_NUMPAD5: windows.VK_CLEAR,
	windows.VK_NUMPAD6: windows.VK_RIGHT, windows.VK_NUMPAD7: windows.VK_HOME, windows.VK_NUMPAD8: windows.VK_UP,
	windows.VK_NUMPAD9: windows.VK_PRIOR, windows.VK_DECIMAL: windows.VK_DELETE,
}

// These have no scan code, or share it with another key.
var keyNames = map[key]string{
	windows.VK_MBUTTON: "Middle mouse button", windows.VK_XBUTTON1: "Mouse 4", windows.VK_XBUTTON2: "Mouse 5",
	windows.VK_RCONTROL: "Right Ctrl", windows.VK_RMENU: "Right Alt", windows.VK_NUMLOCK: "Num Lock",
	windows.VK_INSERT: "Insert", windows.VK_DELETE: "Delete", windows.VK_HOME: "Home", windows.VK_END: "End",
	windows.VK_PRIOR: "Page Up", windows.VK_NEXT: "Page Down", windows.VK_LEFT: "Left", windows.VK_RIGHT: "Right",
	windows.VK_UP: "Up", windows.VK_DOWN: "Down", windows.VK_CLEAR: "Clear", windows.VK_DIVIDE: "Num /",
}

type windowsKeyboard struct{}

// mapKey converts a code with the layout of the focused window.
func mapKey(code key, direction uintptr) key {
	thread, _ := windows.GetWindowThreadProcessId(windows.GetForegroundWindow(), nil)
	layout := windows.GetKeyboardLayout(thread)
	if layout == 0 { // Consoles report none.
		layout = windows.GetKeyboardLayout(0)
	}
	mapped, _, _ := mapVirtualKeyEx.Call(uintptr(code), direction, uintptr(layout))
	return key(mapped)
}

func isDown(k key) bool {
	if k >= scanBase {
		k = mapKey(k-scanBase, scanToVirtual)
	}
	state, _, _ := getAsyncKeyState.Call(uintptr(k))
	return state&0x8000 != 0
}

func (windowsKeyboard) pressed(keys []key) ([]key, error) {
	var down []key
	for _, k := range keys {
		alias, hasAlias := numpadAliases[k]
		if isDown(k) || (hasAlias && !slices.Contains(keys, alias) && isDown(alias)) {
			down = append(down, k)
		}
	}
	return down, nil
}

func (windowsKeyboard) bindable() []key {
	var keys, characters []key
	for k := key(windows.VK_MBUTTON); k < 255; k++ {
		switch {
		case k >= windows.VK_SHIFT && k <= windows.VK_MENU: // Each side has its own code.
		case k >= '0' && k <= 'Z', k >= windows.VK_OEM_1 && k <= windows.VK_OEM_102:
			if scan := mapKey(k, virtualToScan); scan != 0 {
				characters = append(characters, scanBase+scan)
			}
		default:
			keys = append(keys, k)
		}
	}
	return append(keys, characters...)
}

func (w windowsKeyboard) name(k key) string {
	if name := keyNames[k]; name != "" {
		return name
	}
	scan := k - scanBase
	if k < scanBase {
		scan = mapKey(k, virtualToScan)
	}
	var buffer [64]uint16
	if length, _, _ := getKeyNameText.Call(uintptr(scan)<<16, uintptr(unsafe.Pointer(&buffer[0])), uintptr(len(buffer))); length == 0 {
		return fmt.Sprintf("Key %d", k)
	}
	name := windows.UTF16ToString(buffer[:])
	if alias, ok := numpadAliases[k]; ok {
		name += " or " + w.name(alias)
	}
	return name
}
