package main

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestAnActivityKeepsOnlyPlainText(t *testing.T) {
	for report, want := range map[string]activity{
		`null`: {},
		`{}`:   {Name: "chess"},
		`{"name": " ", "type": 1, "url": "https://example.org", "details": 3, "timestamps": []}`: {Name: "chess"},
		`{"name": "A\u001b[2J\n\u202eB", "type": 2, "timestamps": {"start": 1700000000}}`:        {Name: "A [2J B", Type: listening, StartedAtMs: 1.7e12},
		`{"state": "` + strings.Repeat("é", 200) + `", "timestamps": {"start": 1e30}}`:           {Name: "chess", State: strings.Repeat("é", 128)},
	} {
		var value any
		check(t, json.Unmarshal([]byte(report), &value))
		equal(t, parseActivity(value, "chess"), want)
	}
}

func TestAProgramIsNamedWithoutItsFolders(t *testing.T) {
	for command, want := range map[string]string{
		`/home/ann/private/chess.x86_64|--save|secret.js`:       "chess",
		`D:\Steam\SteamApps\common\Chess Deluxe\bin\client.exe`: "Chess Deluxe",
		`/usr/bin/python3.11|-u|/home/ann/Chess.py`:             "Chess",
		`/usr/bin/java|--token|a.b|-jar|Chess.jar`:              "Chess",
	} {
		equal(t, programName(strings.Split(command, "|")), want)
	}
	equal(t, programName(nil), "a game")
}

func TestAServerHearsOfGamesOnlyWhileItMay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := make(fakeNetwork, 100)
		l := &link{ctx: t.Context(), sender: newSender(client{"http://hearth.test", &http.Client{Transport: network}}, "token")}
		go l.shareActivity(func() activity { return activity{Name: "Chess"} })
		expect := func(name string) {
			t.Helper()
			request := receive(t, network)
			equal(t, request.Activity.Name, name)
			request.respond(204, "")
		}
		time.Sleep(time.Minute)
		equal(t, len(network), 0)
		l.sharesGames.set(true)
		expect("Chess")
		expect("Chess")
		l.sharesGames.set(false)
		expect("")
		time.Sleep(time.Minute)
		equal(t, len(network), 0)

		for response, hint := range map[int]string{403: "Pair with", 404: "too old"} {
			result := make(chan error)
			go func() { result <- (&app{}).setGameStatus(l, true) }()
			receive(t, network).respond(response, map[int]string{403: `{"code": 50001}`}[response])
			equal(t, strings.Contains(receive(t, result).Error(), hint), true)
			equal(t, l.sharesGames.get(), false)
		}
	})
}
