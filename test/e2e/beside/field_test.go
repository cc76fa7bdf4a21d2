package beside

import (
	"fmt"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/wire"
)

func TestUndoByField(t *testing.T) {
	onEachPeer(t, func(t *testing.T, peer string) {
		p := startPair(t, peer)
		p.repeat(300, `SET p:# {"price":450,"stock":10}`, "HSET h:# price 450 stock 10")
		merge := p.accident(func() { p.repeat(300, `SET p:# {"price":0,"stock":10}`, "HSET h:# price 0 stock 10") })
		p.repeat(200, `SET p:# {"price":0,"stock":9}`, "HSET h:# price 0 stock 9")
		p.synced()

		p.undo(merge...)
		first, second := p.undo(append(merge, "--by-field")...), p.undo(append(merge, "--by-field")...)
		if first.Keys != 400 || second.Keys != 0 {
			t.Errorf("the undos change %d and %d keys", first.Keys, second.Keys)
		}
		p.want("MGET p:0 p:299", `{"price":450,"stock":9} {"price":450,"stock":10}`)
		p.want("HMGET h:0 price stock", "450 9")

		p.undo("--id", first.ID)
		p.want("GET p:0", `{"price":0,"stock":9}`)
	})
}

func TestUndoOfOneField(t *testing.T) {
	onEachPeer(t, func(t *testing.T, peer string) {
		p := startPair(t, peer)
		p.repeat(300, `SET p:# {"price":450,"stock":10} EX 9999`, "HSET h:# price 450 stock 10", "SET gone:# 1")
		deploy := p.accident(func() {
			p.repeat(300, `SET p:# {"price":0,"stock":9} KEEPTTL`, "HSET h:# price 0 stock 9", "DEL gone:#", "SET new:# 1")
		})
		stop := p.keepWriting(0, func(c *wire.Conn, _ int) error {
			_, err := c.Must("HINCRBY", "h:0", "sold", "1")
			return err
		})
		only := append(deploy, "--only-field", ".price")
		first, second := p.undo(only...), p.undo(only...)
		if first.Keys != 600 || second.Keys != 0 || p.Lines("TTL p:0") == "-1" {
			t.Errorf("the undos change %d and %d keys; TTL %s", first.Keys, second.Keys, p.Lines("TTL p:0"))
		}
		sold := stop()
		p.want("HGET h:0 sold", fmt.Sprint(sold))
		p.want("GET p:299", `{"price":450,"stock":9}`)
		p.want("HMGET h:0 price stock", "450 9")
		p.want("DBSIZE", "900")

		p.undo("--id", first.ID)
		p.want("GET p:0", `{"price":0,"stock":9}`)
	})
}
