package main

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func equal[T comparable](t *testing.T, got, want T) {
	t.Helper()
	if got != want {
		t.Fatalf("got %v, want %v", got, want)
	}
}

func receive[T any](t *testing.T, from chan T) (value T) {
	t.Helper()
	select {
	case value = <-from:
	case <-time.After(time.Minute):
		t.Fatal("nothing arrived")
	}
	return value
}

func watchInput(t *testing.T, source input) chan keyEvent {
	events, done := make(chan keyEvent, 200), make(chan error)
	go func() { done <- source.watch(t.Context(), func(event keyEvent) { events <- event }) }()
	t.Cleanup(func() { check(t, <-done) })
	return events
}

// A sentSignal stalls until the test responds.
type sentSignal struct {
	Action   string
	Activity activity
	SentAtMs int64 `json:"sent_at_ms"`
	respond  func(status int, body string)
}

type fakeNetwork chan sentSignal

func (n fakeNetwork) RoundTrip(request *http.Request) (*http.Response, error) {
	responses := make(chan *http.Response, 1)
	signal := sentSignal{respond: func(status int, body string) {
		recorder := httptest.NewRecorder()
		recorder.WriteHeader(status)
		recorder.WriteString(body)
		responses <- recorder.Result()
		synctest.Wait()
	}}
	if err := json.NewDecoder(request.Body).Decode(&signal); err != nil {
		return nil, err
	}
	n <- signal
	select {
	case response := <-responses:
		return response, nil
	case <-time.After(requestTimeout):
		return nil, os.ErrDeadlineExceeded
	}
}

func TestSignalsThroughAnOutageStallsAndRevocation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := make(fakeNetwork, 100)
		s := newSender(client{"http://hearth.test", &http.Client{Transport: network}}, "token")
		go s.run(t.Context())
		expect := func(action string, atMs int64) sentSignal {
			t.Helper()
			signal := receive(t, network)
			equal(t, signal.Action, action)
			equal(t, signal.SentAtMs, atMs)
			return signal
		}
		receive(t, network).respond(404, "a proxy's page")
		receive(t, network).respond(200, `{"time_ms": 1000, "on_time": false}`)
		s.events <- keyEvent{talk, true}
		slow := expect("press", 1000)
		expect("press", 1500)
		slow.respond(200, `{"time_ms": 1010, "on_time": true}`)
		expect("press", 2000)
		s.events <- keyEvent{talk, false}
		expect("release", 2001)
		s.events <- keyEvent{mute, true}
		s.events <- keyEvent{mute, false}
		expect("toggle_mute", 2002).respond(404, `{"code": 990050}`)
		s.events <- keyEvent{talk, true}
		time.Sleep(time.Minute)
		equal(t, len(network), 0)
	})
}

func TestAPressDoesNotSurviveSleep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := make(fakeNetwork, 100)
		s := newSender(client{"http://hearth.test", &http.Client{Transport: network}}, "token")
		s.held = true
		for _, action := range []string{"press", "ping"} {
			s.tick(t.Context())
			equal(t, receive(t, network).Action, action)
			time.Sleep(time.Hour)
		}
		equal(t, s.held, false)
	})
}

func TestPingsAreRareUntilAKeyIsUsed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSender(client{"http://hearth.test", &http.Client{Transport: make(fakeNetwork, 100)}}, "token")
		time.Sleep(2 * idleAfter)
		s.send(t.Context(), "ping")
		equal(t, time.Until(s.nextPing), idlePingInterval)
		s.send(t.Context(), "release")
		s.send(t.Context(), "ping")
		equal(t, time.Until(s.nextPing), pingInterval)
		time.Sleep(time.Hour)
	})
}

type fakeKeyboard chan []key

func (f fakeKeyboard) pressed([]key) ([]key, error) { return <-f, nil }
func (fakeKeyboard) bindable() []key                { return nil }
func (fakeKeyboard) name(k key) string              { return fmt.Sprint(k) }

func TestAHungDisplayReleasesTheKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		keys := make(fakeKeyboard)
		defer close(keys)
		events := watchInput(t, poller{keys, &config{Keys: map[action][]key{talk: {1}, mute: {2, 3}}}})
		keys <- []key{1, 2}
		equal(t, receive(t, events), keyEvent{talk, true})
		equal(t, receive(t, events), keyEvent{talk, false})
	})
}

func TestChoosingKeysSkipsHeldAndConflictingOnes(t *testing.T) {
	keys := make(fakeKeyboard, 20)
	for _, down := range [][]key{
		{7}, {7, 1}, {},
		{}, {1, 2}, {},
		{}, {2}, {2, 3}, {3}, {},
		{}, {escapeKey}, {},
	} {
		keys <- down
	}
	path := filepath.Join(t.TempDir(), "config.json")
	check(t, poller{keys, &config{path: path}}.chooseKeys(console{}))
	saved, err := loadConfig(path)
	check(t, err)
	equal(t, fmt.Sprint(saved.Keys), "map[deafen:[] mute:[2 3] talk:[1]]")
}

func TestPairingTrustsOnlyTheLinkedCA(t *testing.T) {
	mux := http.NewServeMux()
	site := httptest.NewTLSServer(mux)
	defer site.Close()
	mux.HandleFunc("/trust/hearth.crt", func(w http.ResponseWriter, _ *http.Request) { w.Write(site.Certificate().Raw) })
	mux.HandleFunc("/api/v10/voice/remotes", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `{"token": "secret"}`) })
	link := site.URL + "/remote#code=A"
	for _, bad := range []string{"ABCD-EFGH", site.URL, link, link + "&ca=00"} {
		if _, err := pair(bad); err == nil {
			t.Fatal("paired with", bad)
		}
	}
	paired, err := pair(fmt.Sprintf("%s&ca=%X", link, sha256.Sum256(site.Certificate().Raw)))
	check(t, err)
	equal(t, paired.token, "secret")
}
