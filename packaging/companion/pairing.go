// Exchanges a pairing link for a token.

package main

import (
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"fmt"
	"net/url"
	"os"
	"strings"
)

var errNotALink = errors.New("that isn't a pairing link. It looks like https://chat.example.org/remote#code=...")

func pair(link string) (server, error) {
	parsed, err := url.Parse(link)
	if err != nil || parsed.Host == "" || (parsed.Scheme != "https" && parsed.Scheme != "http") {
		return server{}, errNotALink
	}
	values, err := url.ParseQuery(parsed.Fragment)
	if err != nil || values.Get("code") == "" {
		return server{}, errNotALink
	}
	paired := server{Origin: parsed.Scheme + "://" + parsed.Host}
	if fingerprint := values.Get("ca"); fingerprint != "" {
		if paired.CA, err = fetchCA(paired.Origin, fingerprint); err != nil {
			return server{}, err
		}
	}
	name := title
	if host, err := os.Hostname(); err == nil {
		name = fmt.Sprintf("%s (%.40s)", name, host)
	}
	var result struct{ Token string }
	body := map[string]any{"code": values.Get("code"), "name": name, "sets_activity": true}
	err = newClient(paired.Origin, paired.CA).post("/voice/remotes", body, &result)
	if err == nil && result.Token == "" {
		err = errors.New("the response has no token. Check that the link points to a Hearth server")
	}
	paired.token = result.Token
	return paired, err
}

// fetchCA downloads a private CA's certificate. The fingerprint authenticates it, since TLS can't yet.
func fetchCA(origin, fingerprint string) ([]byte, error) {
	response, err := newHTTPClient(&tls.Config{InsecureSkipVerify: true}).Get(origin + "/trust/hearth.crt")
	if err != nil {
		return nil, err
	}
	certificate, err := readResponse(response)
	if err != nil {
		return nil, err
	}
	if !strings.EqualFold(fmt.Sprintf("%x", sha256.Sum256(certificate)), fingerprint) {
		return nil, errors.New("the server's certificate doesn't match the link. Copy the whole link again")
	}
	return certificate, nil
}
