package clientinfo

import "regexp"

var sentinelName = regexp.MustCompile(`^sentinel-[0-9a-f]{8}-(cmd|pubsub)$`)

// IsSentinel reports whether a client name is one that Sentinel gives its connections.
func IsSentinel(name string) bool { return sentinelName.MatchString(name) }
