package kevytest_test

import (
	"bufio"
	"fmt"
	"net"
	"time"

	"github.com/kevydb/kevy/kevytest"
)

// A test would call kevytest.Start(t), and give server.Addr to its Redis client.
func Example() {
	server, err := kevytest.New()
	if err != nil {
		panic(err)
	}
	defer server.Stop()
	conn, err := net.Dial("tcp", server.Addr)
	if err != nil {
		panic(err)
	}
	defer conn.Close()
	replies := bufio.NewScanner(conn)
	send := func(command string) {
		fmt.Fprintln(conn, command)
		replies.Scan()
		fmt.Println(replies.Text())
	}

	send("SET session open EX 60")
	server.Advance(time.Hour)
	send("EXISTS session")
	// Output:
	// +OK
	// :0
}
