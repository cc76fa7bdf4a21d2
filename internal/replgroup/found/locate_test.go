package found

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/netip"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/config"
)

// machineB is the machine b, with the address 10.0.0.2. As on Debian, its own name resolves to a
// loopback address.
func machineB() Machine {
	ip := netip.MustParseAddr
	names := map[string]string{
		"a": "10.0.0.1", "b": "127.0.1.1", "c": "10.0.0.3", "db2": "10.0.0.2", "localhost": "127.0.0.1",
		"public": "203.0.113.2",
	}
	return Machine{
		Hostname: "b", Addrs: []netip.Addr{ip("127.0.0.1"), ip("10.0.0.2"), ip("fd00::2")},
		Resolve: func(_ context.Context, name string) ([]netip.Addr, error) {
			if names[name] == "" {
				return nil, errors.New("no such host")
			}
			return []netip.Addr{ip(names[name])}, nil
		},
		Route: func(to netip.Addr) (netip.Addr, bool) {
			if to.IsLoopback() {
				return ip("127.0.0.1"), true
			}
			return ip("10.0.0.2"), to.Is4()
		},
	}
}

func TestLocate(t *testing.T) {
	const open, nodes = " --bind 0.0.0.0 :: --requirepass p", "--cluster-nodes "
	for args, want := range map[string]string{
		nodes + "a,b,c" + open:                                       "{b 1 true}",
		nodes + "a,b,c --bind 10.0.0.2 --protected-mode no":          "{b 1 true}",
		nodes + "a,c,db2" + open:                                     "{db2 2 true}",
		nodes + "10.0.0.2,10.0.0.1" + open:                           "{10.0.0.2 0 true}",
		nodes + "fd00::1,fd00::2" + open:                             "{fd00::2 1 true}",
		nodes + "a.svc,b.svc" + open:                                 "{b.svc 1 true}",
		nodes + "a,public --cluster-announce-hostname public" + open: "{public 1 true}",
		nodes + "a,public --replica-announce-ip 203.0.113.2" + open:  "{public 1 true}",
		nodes + "localhost:7000,localhost:7001 --port 7001":          "{localhost 1 false}",
		nodes + "127.0.0.1,127.0.0.2 --bind 127.0.0.2":               "{127.0.0.2 1 false}",

		// Later nodes.
		nodes + "a,c" + open:                                  "{10.0.0.2 -1 true}",
		nodes + "gone,c" + open:                               "{10.0.0.2 -1 true}",
		nodes + "a,db2:7000" + open:                           "{10.0.0.2 -1 true}",
		nodes + "a,c --cluster-announce-hostname d" + open:    "{d -1 true}",
		nodes + "127.0.0.1:7000,127.0.0.1:7001":               "{127.0.0.1 -1 false}",
		"--cluster-etcd http://a:2379" + open:                 "{10.0.0.2 -1 true}",
		"--cluster-etcd http://localhost:2379":                "{127.0.0.1 -1 false}",
		"--cluster-etcd http://a:1 --cluster-announce-ip ::1": "{::1 -1 false}",

		nodes + "a,b,c":                  "add --bind 0.0.0.0 (or --bind 0.0.0.0 :: for IPv6 too); protected mode needs",
		nodes + "a,b,c --bind 0.0.0.0":   "add the same --requirepass",
		nodes + "b,b:7000":               "b is 127.0.1.1, which bind lacks: add --bind 127.0.1.1",
		"--cluster-etcd http://a:2379":   "add --bind",
		nodes + "db2,10.0.0.2" + open:    "db2:6379 and 10.0.0.2:6379 could each be this node",
		nodes + "fd00::7,fd00::8" + open: "add --cluster-announce-ip",
	} {
		cfg, err := config.Load(strings.Fields(args), nil, io.Discard)
		if err != nil {
			t.Fatal(err)
		}
		p, err := Locate(t.Context(), cfg, machineB(), slog.New(slog.DiscardHandler))
		got := fmt.Sprint(p)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", args, got, want)
		}
	}
}

func TestDoubtfulLists(t *testing.T) {
	for list, want := range map[string]string{
		"a,b,c":           "",
		"localhost,b,c":   "localhost:6379 is a loopback address",
		"a,b,10.0.0.1":    "a:6379 and 10.0.0.1:6379 have the same address",
		"a,b,10.0.0.1:70": "",
	} {
		cfg, err := config.Load(strings.Fields("--bind 10.0.0.2 --requirepass p --cluster-nodes "+list), nil, io.Discard)
		if err != nil {
			t.Fatal(err)
		}
		var logged strings.Builder
		_, err = Locate(t.Context(), cfg, machineB(), slog.New(slog.NewTextHandler(&logged, nil)))
		if got := logged.String(); err != nil || !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: %v, logged %q", list, err, got)
		}
	}
}
