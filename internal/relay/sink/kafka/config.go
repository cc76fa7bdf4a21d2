package kafka

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"math"
	"net/url"
	"strings"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/kevydb/kevy/internal/relay/sink"
	"github.com/kevydb/kevy/internal/relay/sink/broker"
)

const (
	idPrefix      = "kevy-relay."
	brokerDefault = -1 // as a number of partitions or replicas
)

// config is what the target says.
type config struct {
	brokers []string
	tls     *tls.Config
	sasl    sasl.Mechanism

	name  string
	id    string // the transactional.id, and the topic of the position
	topic string
	emit  sink.Emit

	upsert   bool // format=upsert
	bareKeys bool // a record's key lacks the database

	partitions, replicas int
}

// parseConfig checks the target's URL. It does not connect.
func parseConfig(t sink.Target) (config, error) {
	a, err := broker.Parse(t, "9092", "topic", "partitions", "replicas", "format", "sasl")
	if err != nil {
		return config{}, err
	}
	c := config{
		brokers: a.Servers, tls: a.TLS,
		name: t.Name, id: idPrefix + t.Name, topic: cmp.Or(a.Options["topic"], t.Name), emit: t.Emit,
	}

	// A wrong option must show at the start, and not at the first commit.
	if err := checkTopicName(c.topic); err != nil {
		return c, fmt.Errorf("the URL's option topic: %w", err)
	}
	c.upsert = a.Options["format"] == "upsert"
	c.bareKeys = c.upsert && t.OneDB
	switch {
	case c.upsert && t.Emit != sink.Documents:
		return c, errors.New("format=upsert needs --emit documents")
	case !c.upsert && cmp.Or(a.Options["format"], "events") != "events":
		return c, errors.New("the URL's option format is events or upsert")
	}
	if c.partitions, err = a.Count("partitions", math.MaxInt16, brokerDefault); err != nil {
		return c, err
	}
	if c.replicas, err = a.Count("replicas", math.MaxInt16, brokerDefault); err != nil {
		return c, err
	}
	c.sasl, err = parseLogin(t.URL.User, a.Options["sasl"])
	return c, err
}

// parseLogin returns the SASL mechanism, or nil if the URL has no login.
func parseLogin(login *url.Userinfo, mechanism string) (sasl.Mechanism, error) {
	user := login.Username()
	password, _ := login.Password()
	if user == "" && password == "" && mechanism == "" {
		return nil, nil
	}
	if user == "" || password == "" {
		return nil, errors.New("SASL needs a user and a password")
	}

	// There is no default, because PLAIN sends the password as it is.
	switch strings.ToLower(mechanism) {
	case "plain":
		return plain.Auth{User: user, Pass: password}.AsMechanism(), nil
	case "scram-sha-256":
		return scram.Auth{User: user, Pass: password}.AsSha256Mechanism(), nil
	case "scram-sha-512":
		return scram.Auth{User: user, Pass: password}.AsSha512Mechanism(), nil
	}
	return nil, errors.New("a URL with a user needs the option sasl=plain, sasl=scram-sha-256 or sasl=scram-sha-512")
}

// checkTopicName returns an error unless events may go to a topic of this name.
func checkTopicName(name string) error {
	const legal = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"
	if name == "" || len(name) > 249 || name == "." || name == ".." || strings.Trim(name, legal) != "" {
		return errors.New(`a topic's name has 1 to 249 letters, digits, ".", "_" and "-"`)
	}

	// Kafka refuses a topic whose name differs from another only in "." and "_". So a topic
	// kevy-relay_NAME would block the relay NAME.
	if strings.HasPrefix(name, "__") || strings.HasPrefix(strings.ReplaceAll(name, "_", "."), idPrefix) {
		return fmt.Errorf(`topics with the prefix "__" belong to Kafka, and those with %q to relays`, idPrefix)
	}
	return nil
}
