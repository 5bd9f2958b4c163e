// Stores tokens in the system's keyring, or encrypts them with a passphrase.

package main

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"unicode/utf8"

	"github.com/zalando/go-keyring"
)

const (
	keyringService      = "Hearth Companion"
	pbkdf2Iterations    = 600_000
	minPassphraseLength = 8
)

var errNoPassphrase = errors.New("the token needs a passphrase")

type encryptedToken struct {
	Salt       string `json:"salt"`
	Iterations int    `json:"iterations"`
	Ciphertext []byte `json:"ciphertext"`
}

func (e encryptedToken) newCipher(passphrase string) (cipher.AEAD, error) {
	key, err := pbkdf2.Key(sha256.New, passphrase, []byte(e.Salt), e.Iterations, 32)
	if err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}

// A tokenStore remembers the passphrase, so that you type it once for all servers.
type tokenStore struct {
	prompt     func(question string) (string, error)
	passphrase string
}

// store protects s.token, and records in s how to load it.
func (t *tokenStore) store(s *server) error {
	id := s.Origin + " " + rand.Text()
	if keyring.Set(keyringService, id, s.token) == nil {
		s.KeyringID = id
		return nil
	}
	if err := t.choosePassphrase(); err != nil {
		return err
	}
	encrypted := encryptedToken{Salt: rand.Text(), Iterations: pbkdf2Iterations}
	aead, err := encrypted.newCipher(t.passphrase)
	if err != nil {
		return err
	}
	// The origin is authenticated, so an edited file can't send the token elsewhere.
	encrypted.Ciphertext = aead.Seal(nil, nil, []byte(s.token), []byte(s.Origin))
	s.EncryptedToken = &encrypted
	return nil
}

func (t *tokenStore) choosePassphrase() error {
	hint := "No unlocked keyring was found, so a passphrase will protect the token.\n" +
		"You enter it at each start. To avoid that, set up a keyring such as\nGNOME Keyring, KWallet or KeePassXC, and pair again.\n"
	for t.passphrase == "" {
		chosen, err := t.prompt(hint + "\nChoose a passphrase:")
		if err != nil {
			return errNoPassphrase
		}
		if utf8.RuneCountInString(chosen) < minPassphraseLength {
			hint = fmt.Sprintf("Use at least %d characters.", minPassphraseLength)
		} else if repeated, _ := t.prompt("Repeat the passphrase:"); repeated != chosen {
			hint = "The passphrases don't match."
		} else {
			t.passphrase = chosen
		}
	}
	return nil
}

func (t *tokenStore) load(s server) (string, error) {
	if s.EncryptedToken == nil {
		token, err := keyring.Get(keyringService, s.KeyringID)
		if err != nil {
			return "", fmt.Errorf("can't read the token from your keyring, which may be locked (%w)", err)
		}
		return token, nil
	}
	if t.passphrase != "" {
		if token, err := decryptToken(s, t.passphrase); err == nil {
			return token, nil
		}
	}
	for hint := ""; ; hint = "Wrong passphrase.\n" {
		passphrase, _ := t.prompt(hint + "Enter the passphrase for " + s.Origin + ", or nothing to skip this server:")
		if passphrase == "" {
			return "", errNoPassphrase
		}
		if token, err := decryptToken(s, passphrase); err == nil {
			t.passphrase = passphrase
			return token, nil
		}
	}
}

func decryptToken(s server, passphrase string) (string, error) {
	aead, err := s.EncryptedToken.newCipher(passphrase)
	if err != nil {
		return "", err
	}
	token, err := aead.Open(nil, nil, s.EncryptedToken.Ciphertext, []byte(s.Origin))
	return string(token), err
}

func deleteToken(s server) {
	if s.KeyringID != "" {
		// A locked keyring must not prevent pairing again.
		_ = keyring.Delete(keyringService, s.KeyringID)
	}
}
