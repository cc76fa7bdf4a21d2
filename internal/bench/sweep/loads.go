package sweep

import "github.com/kevydb/kevy/internal/bench"

// loadGroups are whole loads. Their clients use short pipelines, as applications do.
var loadGroups = []*group{
	{
		// The keys take about twice the memory that the server may use.
		name: "load/cache", sizes: []int{large}, clients: 50, apart: true, dist: bench.Zipfian,
		data:    "CONFIG SET maxmemory 32mb maxmemory-policy allkeys-lru; SET page:{e} {512B} EX 3600",
		counter: "evicted_keys",
		rows:    []string{"4* GET page:{j} -> any; SET page:{j} {512B} EX 3600"},
	},
	{
		name: "load/sessions", sizes: []int{large}, clients: 50, apart: true,
		data: "SET session:{e} {512B} EX 1800", count: "DBSIZE",
		rows: []string{
			"GET session:{i}; EXPIRE session:{i} 1800; GETEX session:{j} EX 1800; SET session:{i} {512B} EX 1800",
		},
	},
	{
		// Sidekiq's commands. The workers outnumber the producers, so most of them are blocked.
		name: "load/queue", sizes: []int{small}, clients: 10,
		data: "SADD queues default", count: "LLEN queue:default",
		consumers: bench.Workers(50, "queue:critical", "queue:default", "queue:low"),
		rows:      []string{"MULTI; SADD queues default; LPUSH queue:default {512B}; EXEC -> 0"},
	},
	{
		name: "load/leaderboard", sizes: []int{large}, clients: 50, apart: true,
		data: "ZADD key ... {e} player:{e}", count: "ZCARD key",
		rows: []string{"ZINCRBY key 25 player:{i}; ZREVRANK key player:{i} -> 0; ZREVRANGE key 0 9 WITHSCORES"},
	},
	{
		name: "load/stream", sizes: []int{large}, clients: 10,
		data:      "XADD key 1{e}-1 event {64B}; XGROUP CREATE key group $",
		consumers: bench.GroupReaders(10, "key", "group"),
		rows:      []string{"XADD key MAXLEN ~ {size} * event {64B}"},
	},
	{
		name: "load/pubsub", sizes: []int{medium}, clients: 4, data: "PING",
		consumers: bench.Subscribers(medium, "news"),
		rows:      []string{"PUBLISH news {64B}"},
	},
	{
		name: "load/tls", sizes: []int{large}, clients: 50, apart: true, tls: true,
		data: "MSET ... key:{e} {64B}", count: "DBSIZE",
		rows: []string{"GET key:{j}", "SET key:{j} {64B}"},
	},
}
