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
	fmt.Println("\nNo unlocked keyring was found, so the token will be encrypted with a passphrase that you enter at each start.\n" +
		"To avoid that, set up a keyring such as GNOME Keyring, KWallet or KeePassXC, and pair again.")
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
	for t.passphrase == "" {
		chosen, err := t.prompt("Choose a passphrase (typing is hidden):")
		if err != nil {
			return errNoPassphrase
		}
		if utf8.RuneCountInString(chosen) < minPassphraseLength {
			fmt.Printf("Use at least %d characters.\n", minPassphraseLength)
		} else if repeated, _ := t.prompt("Repeat the passphrase:"); repeated != chosen {
			fmt.Println("The passphrases don't match.")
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
	for {
		passphrase, _ := t.prompt("Enter the passphrase for " + s.Origin + ", or nothing to skip this server:")
		if passphrase == "" {
			return "", errNoPassphrase
		}
		if token, err := decryptToken(s, passphrase); err == nil {
			t.passphrase = passphrase
			return token, nil
		}
		fmt.Println("Wrong passphrase.")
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
