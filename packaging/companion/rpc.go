// Discord's local Rich Presence protocol, with a relay to a Discord that runs too.

package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"time"
)

const (
	opHandshake = iota
	opFrame
	opClose
	opPing
	opPong
)

const (
	maxFrameBytes   = 1 << 20
	maxQueuedFrames = 64
	invalidCommand  = 4002

	handshakeTimeout = 10 * time.Second
	// A Discord that shows its login screen doesn't answer, and must not hold up the game.
	discordTimeout = 2 * time.Second
)

// relayMark is whitespace after a relayed handshake. Bridges for Flatpak can lead back to this program.
var relayMark = []byte("\t \t")

type frame struct {
	op   uint32
	body []byte
}

type rpcMessage struct {
	ClientID any    `json:"client_id"`
	Command  string `json:"cmd"`
	Event    any    `json:"evt"`
	Nonce    any    `json:"nonce"`
	Args     any    `json:"args"`
}

func (f frame) parse() (message rpcMessage, err error) {
	err = json.Unmarshal(f.body, &message)
	return message, err
}

// A peer is a game or Discord. `received` closes with the connection.
type peer struct {
	conn     io.ReadWriteCloser
	received chan frame
	queued   chan frame
}

func newPeer(conn io.ReadWriteCloser) peer {
	p := peer{conn, make(chan frame), make(chan frame, maxQueuedFrames)}
	go func() {
		defer close(p.received)
		for {
			var header struct{ Op, Length uint32 }
			if binary.Read(conn, binary.LittleEndian, &header) != nil || header.Length > maxFrameBytes {
				return
			}
			body := make([]byte, header.Length)
			if _, err := io.ReadFull(conn, body); err != nil {
				return
			}
			p.received <- frame{header.Op, body}
		}
	}()
	go func() {
		for f := range p.queued {
			// Libraries expect a frame in one piece.
			data := binary.LittleEndian.AppendUint32(nil, f.op)
			data = binary.LittleEndian.AppendUint32(data, uint32(len(f.body)))
			_, _ = conn.Write(append(data, f.body...)) // The reader notices a lost connection.
		}
	}()
	return p
}

// send never blocks, because some games don't read their responses.
func (p peer) send(f frame) {
	select {
	case p.queued <- f:
	default:
	}
}

func (p peer) close() {
	if p.conn == nil {
		return
	}
	p.conn.Close()
	close(p.queued)
	for range p.received {
	}
}

// An rpcSession serves one game. It has no access to a server or an account.
type rpcSession struct {
	game    peer
	program string
	state   *shared[game]

	handshake    frame
	clientID     string
	isGreeted    bool
	lastActivity *frame

	// Each game has its own connection to Discord, which may start or quit at any time.
	discord        peer
	isDiscordReady bool
	isRejected     bool
}

func (s *rpcSession) run(ctx context.Context) {
	defer s.game.close()
	defer func() { s.discord.close() }()
	if !s.readHandshake(ctx) {
		return
	}
	if s.connectToDiscord(); s.discord.conn == nil {
		s.greet()
	}
	ticker := time.NewTicker(discordTimeout)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			s.greet()
			s.connectToDiscord()
		case f, ok := <-s.game.received:
			if !ok || f.op == opClose || s.handleGame(f) != nil {
				return
			}
		case f, ok := <-s.discord.received:
			if ok && f.op != opClose {
				s.handleDiscord(f)
				continue
			}
			s.isRejected = ok
			s.discord.close()
			s.discord = peer{}
			s.isDiscordReady = false
			s.greet()
		}
	}
}

func (s *rpcSession) readHandshake(ctx context.Context) bool {
	select {
	case s.handshake = <-s.game.received:
	case <-time.After(handshakeTimeout):
	case <-ctx.Done():
	}
	message, err := s.handshake.parse()
	s.clientID = plainText(fmt.Sprint(message.ClientID), maxActivityText)
	return err == nil && s.handshake.op == opHandshake && !bytes.HasSuffix(s.handshake.body, relayMark)
}

func (s *rpcSession) connectToDiscord() {
	if s.discord.conn != nil || s.isRejected {
		return
	}
	if conn := dialDiscord(); conn != nil {
		s.discord = newPeer(conn)
		s.discord.send(frame{opHandshake, slices.Concat(s.handshake.body, relayMark)})
	}
}

func (s *rpcSession) respond(command string, event, nonce, data any) {
	body, _ := json.Marshal(map[string]any{"cmd": command, "evt": event, "nonce": nonce, "data": data})
	s.game.send(frame{opFrame, body})
}

// greet completes the handshake, once. Libraries require a user, so everybody is the same one.
func (s *rpcSession) greet() {
	if s.isGreeted {
		return
	}
	s.isGreeted = true
	s.respond("DISPATCH", "READY", nil, json.RawMessage(`{
		"v": 1,
		"config": {"cdn_host": "", "api_endpoint": "", "environment": "production"},
		"user": {"id": "0", "username": "player", "global_name": "Player", "discriminator": "0", "avatar": null}
	}`))
}

func (s *rpcSession) handleGame(f frame) error {
	s.greet()
	if f.op == opPing {
		s.game.send(frame{opPong, f.body})
		return nil
	}
	message, err := f.parse()
	if err != nil {
		return err
	}
	if s.isDiscordReady {
		s.discord.send(f)
	}
	switch {
	case message.Command == "SET_ACTIVITY":
		args, _ := message.Args.(map[string]any)
		s.lastActivity = &f
		s.state.set(game{s.clientID, parseActivity(args["activity"], s.program)})
		s.respond(message.Command, nil, message.Nonce, args["activity"])
	case s.isDiscordReady || f.op != opFrame:
	case message.Command == "SUBSCRIBE" || message.Command == "UNSUBSCRIBE":
		// Games subscribe to invitations at startup, and some give up after an error.
		s.respond(message.Command, nil, message.Nonce, map[string]any{"evt": message.Event})
	default:
		s.respond(message.Command, "ERROR", message.Nonce, map[string]any{"code": invalidCommand, "message": "Unsupported command"})
	}
	return nil
}

// handleDiscord passes everything on that the game hasn't already received from this program.
func (s *rpcSession) handleDiscord(f frame) {
	if !s.isDiscordReady {
		s.isDiscordReady = true
		if s.lastActivity != nil {
			s.discord.send(*s.lastActivity)
		}
		if s.isGreeted {
			return
		}
		s.isGreeted = true
	}
	if message, _ := f.parse(); message.Command != "SET_ACTIVITY" {
		s.game.send(f)
	}
}
