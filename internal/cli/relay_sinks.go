package cli

import (
	"github.com/kevydb/kevy/internal/relay/sink"
	"github.com/kevydb/kevy/internal/relay/sink/jsonl"
	"github.com/kevydb/kevy/internal/relay/sink/kafka"
	"github.com/kevydb/kevy/internal/relay/sink/nats"
	"github.com/kevydb/kevy/internal/relay/sink/postgres"
	"github.com/kevydb/kevy/internal/relay/sink/redisstream"
	"github.com/kevydb/kevy/internal/relay/sink/search"
	"github.com/kevydb/kevy/internal/relay/sink/webhook"
)

// relaySinks are the sinks that --to of kevy feed relay can name.
var relaySinks = []sink.Kind{
	jsonl.Kind,
	kafka.Kind,
	nats.Kind,
	postgres.Kind,
	redisstream.Kind,
	search.Kind,
	webhook.Kind,
}
