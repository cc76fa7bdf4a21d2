package nodeport

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"time"
)

const (
	protocolName = "KEVY-NODE"
	greeting     = protocolName + " 1"
	accepted     = "OK"
	noService    = "the node is still starting, or its version lacks the service"
	// waitsFor and a reason may follow noService, by which an older kevy knows this refusal.
	waitsFor = "; it waits: "

	maxLine        = 8 << 10
	handshakeLimit = 5 * time.Second
)

// request is the second line of the handshake.
type request struct {
	Group    string `json:"group"`
	Service  string `json:"service"`
	User     string `json:"user"`
	Password []byte `json:"password"` // need not be UTF-8
	Cluster  bool   `json:"cluster_enabled,omitzero"`
}

// RefusedError is the error of Dial if a node has answered, but does not accept the connection.
type RefusedError string

func (r RefusedError) Error() string {
	if _, why, waits := strings.Cut(string(r), waitsFor); waits && !r.Lasting() {
		return "the node is still starting: " + why
	}
	return string(r)
}

// Lasting reports whether a setting is the cause. Package replgroup tells by this method that a
// node runs and refuses.
func (r RefusedError) Lasting() bool { return !strings.HasPrefix(string(r), noService) }

// slowError says that a node has taken the connection, and has not finished the handshake in time.
type slowError struct{ cause error }

func (e slowError) Error() string { return "no answer to the handshake: " + e.cause.Error() }
func (e slowError) Unwrap() error { return e.cause }

// Lasting implements replgroup.NodeError.
func (slowError) Lasting() bool { return false }

var errLongLine = fmt.Errorf("a line of the handshake is longer than %d bytes", maxLine)

// readLine returns the next line without its end. It reads byte by byte, because what follows the
// line belongs to the service.
func readLine(r io.Reader) (string, error) {
	var line []byte
	var b [1]byte
	for len(line) < maxLine {
		if _, err := io.ReadFull(r, b[:]); err != nil {
			return "", err
		}
		if b[0] == '\n' {
			return strings.TrimSuffix(string(line), "\r"), nil
		}
		line = append(line, b[0])
	}
	return "", errLongLine
}

func writeLine(w io.Writer, line string) error {
	_, err := io.WriteString(w, line+"\r\n")
	return err
}

// errNoNode says that the other side does not speak the protocol.
var errNoNode = errors.New("this is not the cluster-port of a kevy node, or tls-replication differs between the nodes")

// exchange sends a line, and checks that the answer is want.
func exchange(c io.ReadWriter, line, want string) error {
	if err := writeLine(c, line); err != nil {
		return err
	}
	answer, err := readLine(c)
	if why, refused := strings.CutPrefix(answer, "-"+protocolName+" "); refused {
		return RefusedError(why)
	}
	if err == nil && answer != "+"+want {
		return errNoNode
	}
	return err
}

// refuse sends the reason for a refusal.
func refuse(w io.Writer, why error) {
	_ = writeLine(w, "-"+protocolName+" "+strings.Join(strings.Fields(why.Error()), " ")) // the peer may be gone
}
