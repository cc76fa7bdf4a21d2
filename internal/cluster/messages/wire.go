package messages

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"io"
	"math"
)

// Kind is the kind of a message. Nodes of different versions exchange these numbers.
type Kind byte

// The kinds.
const (
	hello        Kind = 1 // Name is the sender's node id
	users        Kind = 2 // Body is a userSums as JSON
	Publish      Kind = 3 // Name is the channel
	PublishShard Kind = 4 // Name is the shard channel
	LoadScript   Kind = 5 // Body is the script
	FlushScripts Kind = 6
	lastNumber   Kind = 7 // Body is a uvarint; the next published message has the number after it
	confirm      Kind = 8 // asks for a beatConfirm
)

// The bytes that a receiver sends. An older version sends only 0, and ignores their values.
const (
	beatAlive   = 1
	beatConfirm = 2 // all messages before a confirm are delivered
)

// published reports whether messages of the kind go to subscribers. Only those have numbers.
func (k Kind) published() bool { return k == Publish || k == PublishShard }

// Message is one message.
type Message struct {
	Kind       Kind
	Name, Body []byte
}

func (m Message) encode() []byte {
	b := make([]byte, 0, 1+2*binary.MaxVarintLen64+len(m.Name)+len(m.Body))
	b = append(b, byte(m.Kind))
	b = binary.AppendUvarint(b, uint64(len(m.Name)))
	b = binary.AppendUvarint(b, uint64(len(m.Body)))
	return append(append(b, m.Name...), m.Body...)
}

// decoder reads messages.
type decoder struct {
	in  *bufio.Reader
	buf bytes.Buffer
}

// keptBuffer is the most memory that a decoder keeps between messages.
const keptBuffer = 1 << 20

// next returns the next message, which is valid until the next call.
func (d *decoder) next() (Message, error) {
	// One large message must not hold its memory for the life of the connection.
	d.buf.Reset()
	if d.buf.Cap() > keptBuffer {
		d.buf = bytes.Buffer{}
	}

	// The header has the kind, and the lengths of the name and the body.
	kind, err := d.in.ReadByte()
	if err != nil {
		return Message{}, err
	}
	var lengths [2]uint64
	for i := range lengths {
		if lengths[i], err = binary.ReadUvarint(d.in); err != nil {
			return Message{}, err
		}
	}

	// The buffer grows with the bytes that arrive, not with the announced lengths.
	for _, n := range lengths {
		if _, err := io.CopyN(&d.buf, d.in, int64(min(n, math.MaxInt64))); err != nil {
			return Message{}, err
		}
	}
	b := d.buf.Bytes()
	return Message{Kind(kind), b[:lengths[0]], b[lengths[0]:]}, nil
}
