package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zalando/go-keyring"
)

// storeWithInput returns a store whose user types these lines.
func storeWithInput(lines ...string) *tokenStore {
	return &tokenStore{prompt: func(string) (line string, err error) {
		if len(lines) == 0 {
			return "", io.EOF
		}
		line, lines = lines[0], lines[1:]
		return line, nil
	}}
}

func saveAndReload(t *testing.T, tokens *tokenStore) *config {
	t.Helper()
	paired := server{Origin: "https://hearth.test", token: "secret token"}
	check(t, tokens.store(&paired))
	path := filepath.Join(t.TempDir(), "config.json")
	check(t, (&config{Servers: []server{paired}, path: path}).save())
	data, err := os.ReadFile(path)
	check(t, err)
	equal(t, strings.Contains(string(data), "secret"), false)
	loaded, err := loadConfig(path)
	check(t, err)
	return loaded
}

func TestTheKeyringHoldsATokenUntilItsServerIsRemoved(t *testing.T) {
	keyring.MockInit()
	settings := saveAndReload(t, storeWithInput())
	saved := settings.Servers[0]
	token, _ := storeWithInput().load(saved)
	equal(t, token, "secret token")
	settings.remove(saved.Origin)
	_, err := keyring.Get(keyringService, saved.KeyringID)
	equal(t, err, keyring.ErrNotFound)
}

func TestWithoutAKeyringATokenNeedsItsPassphrase(t *testing.T) {
	const passphrase = "secret words"
	keyring.MockInitWithError(os.ErrNotExist)
	equal(t, storeWithInput("", "short", "short", passphrase, "a typo").store(&server{}), errNoPassphrase)
	saved := saveAndReload(t, storeWithInput(passphrase, passphrase)).Servers[0]

	tokens := storeWithInput("wrong words", "", passphrase)
	_, err := tokens.load(saved)
	equal(t, err, errNoPassphrase)
	for range 2 { // The second time needs no input.
		token, _ := tokens.load(saved)
		equal(t, token, "secret token")
	}
	saved.Origin = "https://other.test"
	_, err = tokens.load(saved)
	equal(t, err, errNoPassphrase)
}
