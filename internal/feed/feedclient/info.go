package feedclient

import (
	"context"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/feed"
	"github.com/kevydb/kevy/log"
)

// ShardInfo is what FEED.INFO says about a shard.
type ShardInfo struct {
	Tail    log.Cursor
	Base    uint64 // the oldest offset of the current generation that FEED.READ serves
	Lineage []Generation

	WindowSize, WindowUsed uint64 // bytes; 0 if FEED.FOLLOW reads the whole log
}

// Generation is an entry of a shard's lineage.
type Generation struct {
	Generation uint64
	Cause      string     // as log.Cause prints it
	Parent     log.Cursor // where the generation branches off
	TimeMS     int64      // when the generation began
}

// Info sends FEED.INFO, and returns the reply for each shard.
func (s *Client) Info(ctx context.Context) (shards []ShardInfo, err error) {
	var reply any
	err = s.ask(ctx, 0, func(c *client.Conn) (err error) {
		reply, err = c.Skip()
		if refusal, ok := reply.(client.Error); ok {
			return refusal
		}
		return err
	}, word("FEED.INFO"))

	for _, shard := range fieldsOfEach(reply) {
		info := ShardInfo{Tail: shard.cursor("generation", "tail"), Base: shard.number("base")}
		if shard["retention"] != feed.RetentionAuto {
			info.WindowSize, info.WindowUsed = shard.number("window_size"), shard.number("window_used")
		}
		for _, g := range fieldsOfEach(shard["lineage"]) {
			cause, _ := g["cause"].(string)
			info.Lineage = append(info.Lineage, Generation{
				Generation: g.number("generation"), Cause: cause,
				Parent: g.cursor("parent_generation", "parent_offset"), TimeMS: int64(g.number("time")),
			})
		}
		shards = append(shards, info)
	}
	return shards, err
}

// fields is a map in a reply. A field that is missing is 0.
type fields map[string]any

// fieldsOfEach reads an array of maps.
func fieldsOfEach(reply any) (all []fields) {
	array, _ := reply.([]any)
	for _, element := range array {
		flat, _ := element.([]any)
		f := fields{}
		for i := 0; i+1 < len(flat); i += 2 {
			name, _ := flat[i].(string)
			f[name] = flat[i+1]
		}
		all = append(all, f)
	}
	return all
}

func (f fields) number(name string) uint64 {
	n, _ := f[name].(int64)
	return uint64(n)
}

func (f fields) cursor(generation, offset string) log.Cursor {
	return log.Cursor{Generation: f.number(generation), Offset: f.number(offset)}
}
