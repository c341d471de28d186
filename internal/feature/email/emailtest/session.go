package emailtest

import (
	"cmp"
	"crypto/tls"
	"encoding/base64"
	"net"
	"net/textproto"
	"strings"
)

// session is the server's side of one connection.
type session struct {
	relay  *Relay
	conn   net.Conn
	text   *textproto.Conn
	secure bool
	mail   Mail
}

// Serve speaks SMTP on a connection that was dialed at addr, and closes it.
func (r *Relay) Serve(conn net.Conn, addr string) {
	defer conn.Close()
	s := &session{relay: r, conn: conn, text: textproto.NewConn(conn), mail: Mail{Relay: addr}}
	if strings.HasSuffix(addr, ":465") {
		s.startTLS()
	}
	for reply := "220 " + Host; reply != ""; {
		line, err := s.ask(reply)
		if err != nil {
			return
		}
		verb, argument, _ := strings.Cut(line, " ")
		reply = s.handle(verb, argument)
	}
}

// ask sends a reply and reads the client's next line.
func (s *session) ask(reply string) (string, error) {
	if err := s.text.PrintfLine("%s", reply); err != nil {
		return "", err
	}
	if strings.HasPrefix(reply, "220 2.0.0") {
		s.startTLS()
	}
	return s.text.ReadLine()
}

func (s *session) startTLS() {
	// A pipe has no buffer, so a session ticket would block while the client writes.
	config := &tls.Config{Certificates: []tls.Certificate{certificate()}, SessionTicketsDisabled: true}
	s.text, s.secure = textproto.NewConn(tls.Server(s.conn, config)), true
}

// handle returns the reply to a command, or "" to close the connection.
func (s *session) handle(verb, argument string) string {
	_, address, _ := strings.Cut(argument, "<")
	address, _, _ = strings.Cut(address, ">")
	switch verb {
	case "EHLO":
		reply := "250-" + Host + "\r\n"
		if !s.secure && !s.relay.NoSTARTTLS {
			reply += "250-STARTTLS\r\n"
		}
		return reply + "250 AUTH " + cmp.Or(s.relay.Mechanisms, "PLAIN LOGIN XOAUTH2")
	case "STARTTLS":
		return "220 2.0.0 go ahead"
	case "AUTH":
		return s.login(argument)
	case "MAIL":
		if s.mail.Mechanism == "" {
			return "530 5.7.0 authentication required"
		}
		s.mail.From = address
		return "250 OK"
	case "RCPT":
		s.mail.To = address
		return cmp.Or(s.relay.replyTo(address), "250 OK")
	case "DATA":
		return s.receive()
	case "QUIT":
		return ""
	}
	return "501 unknown command"
}

func (s *session) login(argument string) string {
	mechanism, response, _ := strings.Cut(argument, " ")
	got, want := decode(response), "\x00"+User+"\x00"+Password
	switch mechanism {
	case "LOGIN":
		user, _ := s.ask("334 VXNlcm5hbWU6") // after an error, the comparison fails
		password, _ := s.ask("334 UGFzc3dvcmQ6")
		got = "\x00" + decode(user) + "\x00" + decode(password)
	case "XOAUTH2":
		want = "user=" + User + "\x01auth=Bearer " + Token + "\x01\x01"
	}
	if got != want {
		return "535 5.7.8 wrong user or password"
	}
	s.mail.Mechanism = mechanism
	return "235 OK"
}

func decode(text string) string {
	plain, _ := base64.StdEncoding.DecodeString(text)
	return string(plain)
}

func (s *session) receive() string {
	if s.text.PrintfLine("354 go ahead") != nil {
		return ""
	}
	data, err := s.text.ReadDotBytes()
	if err != nil {
		return ""
	}
	if err := s.relay.accept(s.mail, data); err != nil {
		return "554 5.6.0 " + err.Error()
	}
	return "250 OK"
}
