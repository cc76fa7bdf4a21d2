package client

import (
	"strconv"
	"strings"
)

// Info has the fields of a reply to INFO or CLUSTER INFO, by their names.
type Info map[string]string

// ParseInfo reads a reply to INFO or CLUSTER INFO, as Conn.Do returns it. A reply that is not a
// string has no fields.
func ParseInfo(reply any) Info {
	text, _ := reply.(string)
	info := Info{}
	for line := range strings.Lines(text) {
		name, value, ok := strings.Cut(strings.TrimSpace(line), ":")
		if ok && !strings.HasPrefix(name, "#") {
			info[name] = value
		}
	}
	return info
}

// Int returns the number in a field. ok is false if the field is missing or has other text.
func (in Info) Int(name string) (n int64, ok bool) {
	n, err := strconv.ParseInt(in[name], 10, 64)
	return n, err == nil
}

// Parts returns the parts of a field that has several, such as "db0:keys=3,expires=0".
func (in Info) Parts(name string) Info {
	parts := Info{}
	for part := range strings.SplitSeq(in[name], ",") {
		if name, value, ok := strings.Cut(part, "="); ok {
			parts[name] = value
		}
	}
	return parts
}

// Keys returns the number of keys in all databases, from the section keyspace.
func (in Info) Keys() (keys int64) {
	for name := range in {
		if strings.HasPrefix(name, "db") {
			n, _ := in.Parts(name).Int("keys") // 0 if the field does not describe a database
			keys += n
		}
	}
	return keys
}

// InCluster reports whether the section server is that of a node of a cluster. Valkey has its own
// name for the field.
func (in Info) InCluster() bool {
	return in["redis_mode"] == "cluster" || in["server_mode"] == "cluster"
}
