package log

import "encoding/binary"

// The ports of a pool of connections are random, so zstd stores each one again for every frame. A
// chunk of a sealed segment therefore lists the addresses of its frames once, at the end of its
// table. A frame with a listed address has the kind withListed. The place of its address has zeros,
// then the number in the list as a big-endian u16. So the frame keeps its length, and readers
// restore it in place. The frame's checksum is that of the restored frame.
const (
	withListed = withIPv4 | withIPv6
	// maxListed keeps a table small, since a read with a prefix decodes the table of every chunk.
	// Further addresses stay in their frames.
	maxListed = 1024
)

// addressLister makes the list of a chunk. The zero value is an empty list.
type addressLister struct {
	numbers map[string]uint16
	encoded []byte
}

func (l *addressLister) reset() {
	clear(l.numbers)
	l.encoded = l.encoded[:0]
}

// replace puts a number in place of the address, which is the last size bytes of the whole frame.
func (l *addressLister) replace(frame []byte, size int) {
	address := frame[len(frame)-size:]
	number, listed := l.numbers[string(address)]
	if !listed {
		if len(l.numbers) == maxListed {
			return
		}
		if l.numbers == nil {
			l.numbers = map[string]uint16{}
		}
		number = uint16(len(l.numbers))
		l.numbers[string(address)] = number
		l.encoded = append(append(l.encoded, byte(size)), address...)
	}

	frame[posCause] |= withListed
	clear(address)
	binary.BigEndian.PutUint16(address[size-portSize:], number)
}

// addressList is the decoded list of a chunk.
type addressList [][]byte

// decodeAddressList reads what an addressLister has encoded. The addresses point into b.
func decodeAddressList(b []byte) (list addressList, err error) {
	for d := (uvarints{b: b}); len(d.b) > 0; {
		address := d.bytes(ipv6Size)
		if (len(address) != ipv4Size && len(address) != ipv6Size) || len(list) == maxListed {
			return nil, corruptf("table of a chunk: address %d", len(list))
		}
		list = append(list, address)
	}
	return list, nil
}

// restore gives a whole frame its address back, if the frame has a number in its place.
func (l addressList) restore(frame []byte) error {
	if frame[posCause]&withListed != withListed {
		return nil
	}
	number := int(binary.BigEndian.Uint16(frame[len(frame)-portSize:]))
	if number >= len(l) || len(l[number]) > len(frame)-frameHeader {
		return corruptf("frame of %d bytes with address %d of %d", len(frame), number, len(l))
	}

	address := l[number]
	copy(frame[len(frame)-len(address):], address)
	if len(address) == ipv4Size {
		frame[posCause] &^= withIPv6
	} else {
		frame[posCause] &^= withIPv4
	}
	return nil
}
