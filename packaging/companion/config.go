// The settings file, and the tokens in the system's keyring.

package main

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/zalando/go-keyring"
)

const keyringService = "Hearth Companion"

type server struct {
	Origin string `json:"origin"`
	// CA is a private CA's certificate in DER, trusted for this server only.
	CA        []byte `json:"ca,omitempty"`
	KeyringID string `json:"keyring_id,omitempty"`
	// Token is empty if the keyring has it.
	Token string `json:"token,omitempty"`
}

func (s *server) moveTokenToKeyring() error {
	id := s.Origin + " " + rand.Text()
	if err := keyring.Set(keyringService, id, s.Token); err != nil {
		return err
	}
	s.KeyringID, s.Token = id, ""
	return nil
}

func (s *server) loadToken() (string, error) {
	if s.KeyringID == "" {
		return s.Token, nil
	}
	return keyring.Get(keyringService, s.KeyringID)
}

type config struct {
	Servers []server         `json:"servers"`
	Keys    map[action][]key `json:"keys"`
	path    string
}

func loadConfig(path string) (*config, error) {
	loaded := &config{path: path}
	data, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		return loaded, nil
	} else if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(data, loaded); err != nil {
		return nil, fmt.Errorf("%s is damaged (%w). Delete it and pair again", path, err)
	}
	return loaded, nil
}

func (c *config) save() error {
	data, err := json.MarshalIndent(c, "", "  ")
	if err != nil {
		return err
	}
	if err := os.WriteFile(c.path+".new", data, 0o600); err != nil {
		return err
	}
	return os.Rename(c.path+".new", c.path)
}

func (c *config) remove(origin string) {
	c.Servers = slices.DeleteFunc(c.Servers, func(s server) bool {
		if s.Origin == origin && s.KeyringID != "" {
			// A locked keyring must not prevent pairing again.
			_ = keyring.Delete(keyringService, s.KeyringID)
		}
		return s.Origin == origin
	})
}
