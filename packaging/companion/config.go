// The settings file.

package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
)

type server struct {
	Origin string `json:"origin"`
	// CA is a private CA's certificate in DER, trusted for this server only.
	CA []byte `json:"ca,omitempty"`
	// Either KeyringID or EncryptedToken is set.
	KeyringID      string          `json:"keyring_id,omitempty"`
	EncryptedToken *encryptedToken `json:"encrypted_token,omitempty"`
	GameStatus     bool            `json:"game_status,omitempty"`
	// token is never saved, and is empty until it's loaded.
	token string
}

type config struct {
	Servers []server         `json:"servers"`
	Keys    map[action][]key `json:"keys"`
	// GameNames has the names that the user gave to games, by client ID.
	GameNames map[string]string `json:"game_names,omitempty"`
	path      string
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
		if s.Origin == origin {
			deleteToken(s)
		}
		return s.Origin == origin
	})
}
