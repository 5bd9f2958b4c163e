// Dialogs on Windows, from templates in memory.

package main

import (
	"context"
	"encoding/binary"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"unsafe"

	"golang.org/x/sys/windows"
)

// Styles, messages and IDs of the Windows API.
const (
	wsCaption, wsSysMenu, wsChild, wsVisible = 0x00c00000, 0x00080000, 0x40000000, 0x10000000
	wsBorder, wsTabStop, wsExAppWindow       = 0x00800000, 0x00010000, 0x00040000
	dsSetFont, dsModalFrame                  = 0x40, 0x80
	dsSetForeground, dsCenter                = 0x200, 0x800
	esPassword, esAutoHScroll                = 0x20, 0x80
	ssNoPrefix, bsDefPushButton              = 0x80, 0x01
	buttonClass, editClass, staticClass      = 0x80, 0x81, 0x82
	wmInitDialog, wmCommand                  = 0x110, 0x111
	idOK, idCancel, idText, idEntry          = 1, 2, 100, 101
)

const maxAnswerLength = 4096

var (
	dialogBoxIndirectParam = user32.NewProc("DialogBoxIndirectParamW")
	endDialog              = user32.NewProc("EndDialog")
	getDlgItemText         = user32.NewProc("GetDlgItemTextW")
	postMessage            = user32.NewProc("PostMessageW")

	errNoDialogs = errors.New("Windows couldn't show a dialog")

	// dialogStates is keyed by a dialog's number until it has a window, and then by that.
	dialogStates sync.Map
	dialogCount  atomic.Int64
	// Callbacks are never freed, so all dialogs share this one.
	dialogCallback = windows.NewCallback(handleDialogMessage)
)

type dialogState struct {
	ctx    context.Context
	answer string
}

// Positions and sizes are in dialog units, which scale with the font.
type control struct {
	Style, ExtendedStyle uint32
	X, Y, Width, Height  int16
	ID, Marker, Class    uint16
}

func dialogTemplate(kind dialogKind, text string) []byte {
	const width, margin, lineLength, lineHeight = 290, 10, 70, 9
	var textHeight int16
	for line := range strings.Lines(text) {
		textHeight += int16(len(line)/lineLength+1) * lineHeight
	}
	var items []byte
	var count uint16
	add := func(class, id uint16, style uint32, x, y, width, height int16, label string) {
		items = append(items, make([]byte, -len(items)&3)...)
		items = appendFields(items, control{style | wsChild | wsVisible, 0, x, y, width, height, id, 0xffff, class},
			windows.StringToUTF16(label), uint16(0))
		count++
	}
	add(staticClass, idText, ssNoPrefix, margin, margin, width-2*margin, textHeight, text)
	y := margin + textHeight + 6
	okX := int16(width - margin - 50)
	if kind != message {
		style := uint32(wsBorder | wsTabStop | esAutoHScroll)
		if kind == passwordEntry {
			style |= esPassword
		}
		add(editClass, idEntry, style, margin, y, width-2*margin, 13, "")
		y += 22
		okX -= 56
	}
	add(buttonClass, idOK, wsTabStop|bsDefPushButton, okX, y, 50, 14, "OK")
	if kind != message {
		add(buttonClass, idCancel, wsTabStop, okX+56, y, 50, 14, "Cancel")
	}
	const style = wsCaption | wsSysMenu | dsSetFont | dsModalFrame | dsSetForeground | dsCenter
	const noMenu, defaultClass, fontSize = 0, 0, 9
	template := appendFields(nil, []uint32{style, wsExAppWindow}, count, []int16{0, 0, width, y + 14 + margin, noMenu, defaultClass},
		windows.StringToUTF16(title), uint16(fontSize), windows.StringToUTF16("Segoe UI"))
	template = append(template, make([]byte, -len(template)&3)...)
	return append(template, items...)
}

func appendFields(data []byte, fields ...any) []byte {
	for _, field := range fields {
		data, _ = binary.Append(data, binary.LittleEndian, field) // Each field has a fixed size.
	}
	return data
}

func handleDialogMessage(window windows.HWND, message, wParam, lParam uintptr) uintptr {
	switch id := wParam & 0xffff; {
	case uint32(message) == wmInitDialog:
		state, _ := dialogStates.LoadAndDelete(int64(lParam))
		dialogStates.Store(window, state)
		context.AfterFunc(state.(*dialogState).ctx, func() {
			if current, _ := dialogStates.Load(window); current == state {
				postMessage.Call(uintptr(window), wmCommand, idCancel, 0)
			}
		})
		return 1
	case uint32(message) == wmCommand && (id == idOK || id == idCancel):
		if state, ok := dialogStates.LoadAndDelete(window); ok {
			answer := make([]uint16, maxAnswerLength)
			getDlgItemText.Call(uintptr(window), idEntry, uintptr(unsafe.Pointer(&answer[0])), maxAnswerLength)
			state.(*dialogState).answer = windows.UTF16ToString(answer)
			endDialog.Call(uintptr(window), id)
		}
		return 1
	}
	return 0
}

func openDialog(ctx context.Context, kind dialogKind, text string) (string, error) {
	state := &dialogState{ctx: ctx}
	number := dialogCount.Add(1)
	dialogStates.Store(number, state)
	template := dialogTemplate(kind, strings.ReplaceAll(text, "\x00", ""))
	result, _, _ := dialogBoxIndirectParam.Call(0, uintptr(unsafe.Pointer(&template[0])), 0, dialogCallback, uintptr(number))
	switch result {
	case idOK:
		return strings.TrimSpace(state.answer), nil
	case idCancel:
		return "", errCanceled
	}
	return "", errNoDialogs
}

// Windows always has a tray, so it needs no window with the menu.
func chooseInDialog(context.Context, string, []string) (int, error) { return 0, errNoDialogs }
