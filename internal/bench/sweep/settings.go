package sweep

import "github.com/kevydb/kevy/internal/bench"

// settingGroups measure GET and SET under the settings that people turn on.
var settingGroups = []*group{
	underSetting("none", "PING"),
	underSetting("notify", "CONFIG SET notify-keyspace-events KEA"),
	{
		name: "setting/notify-subscriber", sizes: []int{large}, count: "DBSIZE",
		data:      "CONFIG SET notify-keyspace-events KEA; MSET ... key:{e} {64B}",
		consumers: bench.Subscribers(1, "__keyevent@0__:set"),
		rows:      []string{"SET key:{j} {64B}"},
	},
	underSetting("maxmemory", "CONFIG SET maxmemory 1gb"),
	underSetting("permissions", "ACL SETUSER default resetkeys ~other:* ~key:* -@admin +config +acl"),
	underSetting("latency", "CONFIG SET latency-monitor-threshold 100"),
	underSetting("timeout", "CONFIG SET timeout 300"),
	evicting("allkeys-lru"),
	evicting("allkeys-lfu"),
	evicting("allkeys-random"),
	evicting("volatile-lru"),
	evicting("volatile-ttl"),
}

// underSetting returns a group that begins with the given command.
func underSetting(name, command string) *group {
	return &group{
		name: "setting/" + name, sizes: []int{large}, data: command + "; MSET ... key:{e} {64B}", count: "DBSIZE",
		rows: []string{"GET key:{j}", "SET key:{j} {64B}"},
	}
}

// evicting returns a group in which each SET makes a key, and so evicts another.
func evicting(policy string) *group {
	return &group{
		name: "setting/" + policy, sizes: []int{large}, counter: "evicted_keys",
		data: "CONFIG SET maxmemory 32mb maxmemory-policy " + policy + "; SET page:{e} {512B} EX 3600",
		rows: []string{"SET new:{n} {512B} EX 3600"},
	}
}
