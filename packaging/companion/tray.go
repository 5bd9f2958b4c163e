// The tray icon: the call's state, and the menu.

package main

import (
	"runtime"
	"slices"
	"time"

	"fyne.io/systray"
)

const redrawInterval = 500 * time.Millisecond

func (a *app) showTray() {
	ready := make(chan struct{})
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		runtime.LockOSThread() // Windows delivers a window's messages to the thread that created it.
		systray.Run(func() { close(ready) }, nil)
	}()
	<-ready
	systray.SetTitle(title)
	var entries []*trayEntry
	shownState := ""
	for {
		call := a.callStatus()
		if state := call.describe(); state != shownState {
			shownState = state
			systray.SetIcon(trayIconFormat(drawIcon(call)))
			systray.SetTooltip(title + ": " + state)
		}
		items := slices.Concat(a.callMenu(call), a.menu())
		// Rebuilding closes an open menu, so it's the last resort.
		if !hasSameShape(entries, items) {
			systray.ResetMenu()
			entries = addEntries(nil, items)
		}
		updateEntries(entries, items)
		if !sleep(a.ctx, redrawInterval) {
			break
		}
	}
	// Otherwise, Windows keeps showing the icon.
	systray.Quit()
	<-ended
}

// callStatus merges the calls of all servers. It shows a mute only if no microphone is open.
func (a *app) callStatus() (merged callStatus) {
	for _, link := range a.links.get() {
		call := link.watchCall()
		if !merged.InCall {
			merged = call
		} else if call.InCall {
			merged.Muted = merged.Muted && call.Muted
			merged.Deafened = merged.Deafened && call.Deafened
		}
	}
	return merged
}

func (a *app) callMenu(call callStatus) []menuItem {
	button := func(label string, checked bool, action action) menuItem {
		item := checkbox(label, checked, func(on bool) error {
			for _, link := range a.links.get() {
				link.setButton(action, on)
			}
			return nil
		})
		if !call.InCall {
			item.run = nil
		}
		return item
	}
	return []menuItem{{label: call.describe()}, button("Mute", call.Muted, mute), button("Deafen", call.Deafened, deafen), {}}
}

type trayEntry struct {
	widget   *systray.MenuItem
	item     shared[menuItem]
	children []*trayEntry
}

func hasSameShape(entries []*trayEntry, items []menuItem) bool {
	return slices.EqualFunc(entries, items, func(entry *trayEntry, item menuItem) bool {
		shown := entry.item.get()
		isSameKind := shown.isCheckbox == item.isCheckbox && (shown.label == "") == (item.label == "")
		return isSameKind && hasSameShape(entry.children, item.children)
	})
}

func addEntries(parent *systray.MenuItem, items []menuItem) (entries []*trayEntry) {
	addItem := systray.AddMenuItem
	addCheckbox := systray.AddMenuItemCheckbox
	if parent != nil {
		addItem = parent.AddSubMenuItem
		addCheckbox = parent.AddSubMenuItemCheckbox
	}
	for _, item := range items {
		entry := &trayEntry{}
		entry.item.set(item)
		entries = append(entries, entry)
		switch {
		case item.label == "":
			systray.AddSeparator()
			continue
		case item.isCheckbox:
			entry.widget = addCheckbox(escapeMnemonics(item.label), "", item.checked)
		default:
			entry.widget = addItem(escapeMnemonics(item.label), "")
		}
		entry.children = addEntries(entry.widget, item.children)
		go func() {
			for range entry.widget.ClickedCh {
				if run := entry.item.get().run; run != nil {
					go perform(dialogs{}, run)
				}
			}
		}()
	}
	return entries
}

func updateEntries(entries []*trayEntry, items []menuItem) {
	for i, item := range items {
		widget := entries[i].widget
		if widget == nil {
			continue
		}
		if entries[i].item.set(item).label != item.label {
			widget.SetTitle(escapeMnemonics(item.label))
		}
		if item.checked && !widget.Checked() {
			widget.Check()
		} else if !item.checked && widget.Checked() {
			widget.Uncheck()
		}
		isUsable := item.run != nil || item.children != nil
		if isUsable && widget.Disabled() {
			widget.Enable()
		} else if !isUsable && !widget.Disabled() {
			widget.Disable()
		}
		updateEntries(entries[i].children, item.children)
	}
}
