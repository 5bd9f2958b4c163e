// HTTP requests to a Hearth server.

package main

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"
)

const (
	requestTimeout   = 10 * time.Second
	maxResponseBytes = 64 << 10

	missingAccess      = 50001
	unknownVoiceRemote = 990050
	invalidPairingCode = 990051
)

// apiError omits the server's message, which could contain terminal escape sequences.
type apiError struct {
	status int
	Code   int `json:"code"`
}

func (e apiError) Error() string {
	switch {
	case e.Code == invalidPairingCode:
		return "the link has expired or was already used. Create a new one"
	case e.status == http.StatusTooManyRequests:
		return "too many requests. Wait a minute"
	}
	return fmt.Sprintf("the server responded with status %d", e.status)
}

func hasCode(err error, code int) bool {
	var rejection apiError
	return errors.As(err, &rejection) && rejection.Code == code
}

type client struct {
	origin string
	http   *http.Client
}

func newClient(origin string, ca []byte) client {
	settings := &tls.Config{}
	if certificate, err := x509.ParseCertificate(ca); err == nil {
		// The system's roots stay valid, because the server may switch to a public certificate.
		if settings.RootCAs, err = x509.SystemCertPool(); err != nil {
			settings.RootCAs = x509.NewCertPool()
		}
		settings.RootCAs.AddCert(certificate)
	}
	return client{origin, newHTTPClient(settings)}
}

func newHTTPClient(settings *tls.Config) *http.Client {
	return &http.Client{
		Timeout: requestTimeout,
		// This transport uses HTTP/1.1, so a release never queues behind a stalled press.
		Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: settings, IdleConnTimeout: 2 * pingInterval},
		// A redirect would pass the token on.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

func (c client) post(path string, body map[string]any, result any) error {
	data, err := json.Marshal(body)
	if err != nil {
		return err
	}
	response, err := c.http.Post(c.origin+"/api/v10"+path, "application/json", bytes.NewReader(data))
	if err != nil {
		return err
	}
	if data, err = readResponse(response); err != nil || result == nil {
		return err
	}
	return json.Unmarshal(data, result)
}

func readResponse(response *http.Response) ([]byte, error) {
	defer response.Body.Close()
	data, err := io.ReadAll(io.LimitReader(response.Body, maxResponseBytes))
	if response.StatusCode != http.StatusOK && response.StatusCode != http.StatusNoContent {
		failure := apiError{status: response.StatusCode}
		_ = json.Unmarshal(data, &failure) // A proxy's error page has no code.
		return nil, failure
	}
	return data, err
}
