package groupports

import (
	"fmt"
	"io"
	"net"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/group"
)

// addressIsLogged writes through the primary port of another node. The change has the address of
// the client, and not that of the node, unless history-client-addresses is off.
func addressIsLogged(t *testing.T, _ *group.Group, primary, other, _ *group.Node) {
	nc, err := net.Dial("tcp", other.PrimaryAddr())
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	for _, c := range []struct{ setting, want string }{{"no", ""}, {"yes", nc.LocalAddr().String()}} {
		primary.Must("CONFIG", "SET", "history-client-addresses", c.setting)
		if _, err = fmt.Fprintf(nc, "AUTH app pw\r\nSET app:address %s\r\n", c.setting); err == nil {
			_, err = io.ReadFull(nc, make([]byte, 2*len("+OK\r\n")))
		}
		if got, _ := primary.Must("PAST.LOG", "app:address").Elems[0].Field("address"); err != nil || got.Text() != c.want {
			t.Errorf("with %s the address is %q, want %q: %v", c.setting, got.Text(), c.want, err)
		}
	}
}
