package undos

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// product has values that each library spells in its own way.
type product struct {
	Stock int   `json:"stock"`
	ID    int64 `json:"id"`
	Offer struct {
		URL   string  `json:"url"`
		Price float64 `json:"price"`
	} `json:"offer"`
}

const (
	goodProduct = `{"id":9007199254740993,"offer":{"price":4.5,"url":"/thé?a&b"},"stock":0}`
	badProduct  = `{"id":9007199254740992,"offer":{"price":0.0,"url":"/<é😀>"},"stock":0}`
)

func decode(t *testing.T, text string) (p product) {
	if err := json.Unmarshal([]byte(text), &p); err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return p
}

// saveAll gives n products the same text, under a client's name.
func saveAll(t *testing.T, c wire.Client, client string, n int, text string) {
	commands := [][][]byte{wire.Bytes("CLIENT", "SETNAME", client)}
	for i := range n {
		commands = append(commands, wire.Bytes("SET", fmt.Sprint("p:", i), text))
	}
	if _, err := c.Conn.Pipeline(commands); err != nil {
		t.Fatal(err)
	}
}

// seller returns a function that lowers the stock of a product with the JSON library of a language.
func seller(t *testing.T, program, script string) func(text string) string {
	if script == "" {
		return func(text string) string {
			p := decode(t, text)
			p.Stock--
			saved, _ := json.Marshal(p)
			return string(saved)
		}
	}

	cmd := exec.CommandContext(t.Context(), program, script)
	in, _ := cmd.StdinPipe()
	out, _ := cmd.StdoutPipe()
	if err := cmd.Start(); err != nil {
		t.Skip(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() })
	lines := bufio.NewScanner(out)
	return func(text string) string {
		fmt.Fprintln(in, text)
		if !lines.Scan() {
			t.Fatalf("%s can't read %s", program, text)
		}
		return lines.Text()
	}
}

// TestObjectsUnderTraffic: a shop keeps selling before, during and after an undo by field.
func TestObjectsUnderTraffic(t *testing.T) {
	tier.Long(t)
	for program, script := range map[string]string{"go": "", "python3": "testdata/sell.py", "php": "testdata/sell.php"} {
		t.Run(program, func(t *testing.T) {
			sell, server := seller(t, program, script), proc.ForTest(t)
			c, sold := wire.DialT(t, server.Addr).For(t), make([]int, 600)
			saveAll(t, c, "catalog", len(sold), goodProduct)
			saveAll(t, c, "bad", len(sold), badProduct)
			c.Lines("CLIENT SETNAME shop")
			sellAll := func() {
				for i := range sold {
					key := fmt.Sprint("p:", i)
					text := sell(c.Lines("WATCH "+key, "GET "+key))
					c.Lines("MULTI")
					if _, err := c.Conn.Must("SET", key, text); err == nil && c.Lines("EXEC") == "OK" {
						sold[i]++
					}
				}
			}

			sellAll()
			operator, undone := wire.DialT(t, server.Addr), make(chan error, 1)
			go func() {
				_, err := operator.Must("PAST.UNDO", "SINCE", "-1h", "CLIENT", "bad", "BYFIELD")
				undone <- err
			}()
			for len(undone) == 0 {
				sellAll()
			}
			if err := <-undone; err != nil {
				t.Fatal(err)
			}

			want := decode(t, goodProduct)
			for i, n := range sold {
				want.Stock = -n
				if text := c.Lines(fmt.Sprint("GET p:", i)); n == 0 || decode(t, text) != want {
					t.Fatalf("after %d sales, product %d is %s", n, i, text)
				}
			}
		})
	}
}

// TestKillDuringUndoByField: the same command finishes the job.
func TestKillDuringUndoByField(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const products = 20_000
	g := group.New(t, group.Options{Nodes: 1, Flags: []string{"--cluster-nodes", "", "--shards", "1"}})
	g.StartAll()
	r := &round{t: t, prefix: "none", nodes: g.Nodes}
	sold := strings.NewReplacer(`"stock":0`, `"stock":-1`).Replace
	r.primary().Lines("PING")
	c := wire.DialT(t, g.Nodes[0].Addr()).For(t)
	saveAll(t, c, "catalog", products, sold(goodProduct))
	want := strings.Fields(c.Lines("PREFIX.DIGEST p:"))[1]
	saveAll(t, c, "catalog", products, goodProduct)
	saveAll(t, c, "bad", products, badProduct)
	saveAll(t, c, "shop", products, sold(badProduct))

	undo, operator := strings.Fields("PAST.UNDO SINCE -1h CLIENT bad BYFIELD"), wire.DialT(t, g.Nodes[0].Addr())
	go func() { _, _ = operator.Do(undo...) }() // the kill ends it
	for end := time.Now().Add(wait.Limit); c.Lines("GET p:0") != sold(goodProduct); {
		if time.Now().After(end) {
			t.Fatal("the undo does not begin to write")
		}
	}
	g.Nodes[0].Kill()
	g.Nodes[0].Start()

	c = r.primary()
	t.Logf("the second undo: %.140s", c.Lines(strings.Join(undo, " ")))
	if got := strings.Fields(c.Lines("PREFIX.DIGEST p:"))[1]; got != want {
		t.Errorf("the products are %s, want %s", got, want)
	}
}
