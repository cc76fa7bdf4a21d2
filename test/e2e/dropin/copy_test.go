package dropin

import (
	"bufio"
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
)

func TestEndMarkIsNotInTheCopy(t *testing.T) {
	c, err := net.Dial("tcp", proc.ForTest(t).Addr)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	fmt.Fprint(c, "REPLCONF capa eof\r\nPSYNC ? -1\r\n")

	in := bufio.NewReader(c)
	readUntil := func(end string) (text string) {
		for !strings.HasSuffix(text, end) {
			b, err := in.ReadByte()
			if err != nil {
				t.Fatal(err)
			}
			text += string([]byte{b})
		}
		return strings.TrimSuffix(text, end)
	}
	readUntil("$EOF:")
	mark := readUntil("\r\n")

	// An RDB file ends with 0xff and a checksum of 8 bytes.
	if file := readUntil(mark); len(mark) != 40 || file[len(file)-9] != 0xff {
		t.Errorf("the mark %q comes after %q", mark, file)
	}
}
