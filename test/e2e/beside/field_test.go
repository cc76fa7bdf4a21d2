package beside

import "testing"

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
