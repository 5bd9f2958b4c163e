// The menu, which the tray, the window and the terminal all show.

package main

import (
	"context"
	"slices"
)

// A menuItem without a label is a separator. One without a command or children only informs.
type menuItem struct {
	label      string
	isCheckbox bool
	checked    bool
	run        command
	children   []menuItem
}

func checkbox(label string, checked bool, set func(on bool) error) menuItem {
	return menuItem{label: label, isCheckbox: true, checked: checked, run: func(ui) error { return set(!checked) }}
}

func (a *app) menu() []menuItem {
	var items []menuItem
	for _, link := range a.links.get() {
		items = append(items, a.serverMenu(link))
	}
	items = append(items, menuItem{label: "Pair with a server…", run: a.exclusive(a.addServer)}, menuItem{})
	if problem := a.games.problem.get(); problem != nil {
		items = append(items, menuItem{label: sentence(problem)})
	}
	if game := a.games.current(); game.activity != (activity{}) {
		rename := func(ui ui) error { return a.renameGame(ui, game.clientID) }
		items = append(items, menuItem{label: "Rename " + game.activity.Name + "…", run: a.exclusive(rename)})
	}
	items = append(items, a.sound.menu()...)
	if a.keysProblem.get() != nil {
		items = append(items, menuItem{label: "The keys stopped working. Restart Hearth Companion."})
	}
	return append(items,
		menuItem{label: "Choose keys…", run: a.exclusive(a.chooseKeys)},
		checkbox("Start at login", hasAutostart(), setAutostart),
		menuItem{label: "Quit", run: func(ui) error { a.quit(); return nil }},
	)
}

func (a *app) serverMenu(link *link) menuItem {
	gameStatus := checkbox("Show game status", link.sharesGames.get(), func(on bool) error { return a.setGameStatus(link, on) })
	gameStatus.run = a.exclusive(gameStatus.run)
	item := menuItem{label: link.host(), children: []menuItem{
		{label: "Open Hearth", run: func(ui) error { return openURL(link.origin) }},
		gameStatus,
		{label: "Forget this server", run: a.exclusive(func(ui ui) error { return a.removeServer(ui, link.origin) })},
	}}
	if status := link.sender.status.get(); status != connected && status != "" {
		item.label += " (" + status + ")"
	}
	return item
}

// browse lets the user pick one command. It fails if they leave the top level without one.
func (a *app) browse(ctx context.Context, ui ui, choose chooser, question string) error {
	item, err := pick(ctx, choose, question, a.menu())
	if err != nil {
		return err
	}
	if item.children != nil {
		// The list may have been open for hours, while programs started and ended.
		for _, fresh := range a.menu() {
			if fresh.label == item.label {
				item = fresh
			}
		}
		item, _ = pick(ctx, choose, item.label, item.children)
	}
	if item.run != nil {
		perform(ui, item.run)
	}
	return nil
}

func pick(ctx context.Context, choose chooser, question string, items []menuItem) (menuItem, error) {
	items = slices.DeleteFunc(items, func(item menuItem) bool { return item.label == "" })
	var options []string
	for _, item := range items {
		option := item.label
		if item.checked {
			option += " (on)"
		} else if item.isCheckbox {
			option += " (off)"
		}
		options = append(options, option)
	}
	index, err := choose(ctx, question, options)
	if err != nil {
		return menuItem{}, err
	}
	return items[index], nil
}
