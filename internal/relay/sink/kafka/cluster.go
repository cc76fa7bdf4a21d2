package kafka

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/internal/relay/sink"
)

// cluster makes the requests that are not part of a transaction.
type cluster struct {
	*config
	client *kgo.Client
}

func connect(cfg *config) (*cluster, error) {
	client, err := newClient(cfg, kgo.DisableIdempotentWrite(), kgo.ProducerLinger(0))
	if err != nil {
		return nil, err
	}
	return &cluster{cfg, client}, nil
}

// pause waits before a request is repeated.
func pause(ctx context.Context) error { return retry.Sleep(ctx, 20*time.Millisecond) }

// checkCoordinator tests that the cluster has transactions, and that the user has a permission for
// the transactional.id. A new cluster first has to create its topic __transaction_state.
func (c *cluster) checkCoordinator(ctx context.Context) error {
	const transactionCoordinator = 1
	req := kmsg.NewPtrFindCoordinatorRequest()
	req.CoordinatorType, req.CoordinatorKey = transactionCoordinator, c.id
	for began := time.Now(); ; {
		resp, err := req.RequestWith(ctx, c.client)
		if err != nil {
			return err
		}
		if err = replyError(resp.ErrorCode, resp.ErrorMessage); err == nil {
			return nil
		}

		// A coordinator that stays unavailable usually means that the cluster can't create that topic.
		if !errors.Is(err, kerr.CoordinatorNotAvailable) {
			return fmt.Errorf("transactional.id %s: %w", c.id, err)
		}
		if time.Since(began) > 5*time.Second || pause(ctx) != nil {
			return fmt.Errorf("transactions need as many brokers as transaction.state.log.replication.factor: %w", err)
		}
	}
}

// describe returns the metadata of a topic. It does not make the broker create the topic.
func (c *cluster) describe(ctx context.Context, name string) (*kmsg.MetadataResponseTopic, error) {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: &name}}
	req.AllowAutoTopicCreation, req.IncludeTopicAuthorizedOperations = false, true
	resp, err := req.RequestWith(ctx, c.client)
	if err != nil {
		return nil, err
	}
	if len(resp.Topics) != 1 {
		return nil, errIncompleteReply
	}

	// A topic that is being created may have no partitions yet.
	topic := &resp.Topics[0]
	err = kerr.ErrorForCode(topic.ErrorCode)
	if err == nil && len(topic.Partitions) == 0 {
		err = kerr.LeaderNotAvailable
	}

	// The permissions are a set of bits. It is negative or zero if the broker does not report them.
	if may := topic.AuthorizedOperations; err == nil && may > 0 && may&(1<<kmsg.ACLOperationWrite) == 0 {
		err = fmt.Errorf("the user lacks the permission Write: %w", kerr.TopicAuthorizationFailed)
	}
	if may := topic.AuthorizedOperations; err == nil && c.upsert && may > 0 && may&(1<<kmsg.ACLOperationRead) == 0 {
		err = fmt.Errorf("the user lacks the permission Read: %w", kerr.TopicAuthorizationFailed)
	}
	if err != nil {
		return nil, fmt.Errorf("topic %s: %w", name, err)
	}
	return topic, nil
}

// checkTopic tests that the user may write to a topic, or may create it.
func (c *cluster) checkTopic(ctx context.Context, name string) error {
	_, err := c.describe(ctx, name)
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		req := c.createRequest(name)
		req.ValidateOnly = true
		return c.create(ctx, req)
	}
	return err
}

// ensureTopic creates a topic if it is missing, and returns its metadata.
func (c *cluster) ensureTopic(ctx context.Context, name string) (*kmsg.MetadataResponseTopic, error) {
	topic, err := c.describe(ctx, name)
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		if err := c.create(ctx, c.createRequest(name)); err != nil {
			return nil, err
		}
		topic, err = c.describe(ctx, name)
	}

	// Brokers learn of a new topic a moment after the controller.
	for isAny(err, kerr.UnknownTopicOrPartition, kerr.LeaderNotAvailable) && pause(ctx) == nil {
		topic, err = c.describe(ctx, name)
	}
	return topic, err
}

// createRequest returns the request that creates a topic of events, or the position's topic.
func (c *cluster) createRequest(name string) *kmsg.CreateTopicsRequest {
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = name, int32(c.partitions), int16(c.replicas)
	set := func(name, value string) {
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: &value})
	}

	// Compaction keeps the last record of each key for ever. The position and documents need that.
	if name == c.id || c.emit == sink.Documents {
		set("cleanup.policy", "compact")
	}
	if name == c.id {
		// Compaction leaves the newest segment alone, which has 1 GiB by default.
		set("segment.bytes", strconv.Itoa(64<<20))
		topic.NumPartitions = positionTopicPartitions
	}

	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics, req.TimeoutMillis = append(req.Topics, topic), int32(callTimeout.Milliseconds()/2)
	return req
}

// create creates a topic. It is no error if another relay has been faster.
func (c *cluster) create(ctx context.Context, req *kmsg.CreateTopicsRequest) error {
	resp, err := req.RequestWith(ctx, c.client)
	if err != nil {
		return err
	}
	if len(resp.Topics) != 1 {
		return errIncompleteReply
	}
	err = replyError(resp.Topics[0].ErrorCode, resp.Topics[0].ErrorMessage)
	if err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
		return fmt.Errorf("can't create topic %s: %w", req.Topics[0].Topic, err)
	}
	return nil
}

// setting returns one value of a topic's configuration.
func (c *cluster) setting(ctx context.Context, topic, name string) (string, error) {
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic, ConfigNames: []string{name}},
	}
	resp, err := req.RequestWith(ctx, c.client)
	if err != nil {
		return "", err
	}

	// The reply is a list, and has an error code for each topic.
	for _, resource := range resp.Resources {
		if err := replyError(resource.ErrorCode, resource.ErrorMessage); err != nil {
			return "", fmt.Errorf("DescribeConfigs of topic %s: %w", topic, err)
		}
		for _, config := range resource.Configs {
			if config.Name == name && config.Value != nil {
				return *config.Value, nil
			}
		}
	}
	return "", fmt.Errorf("%s of topic %s: %w", name, topic, errIncompleteReply)
}

// maxBatchBytes returns how large a batch of records in a topic may be, before compression.
func (c *cluster) maxBatchBytes(ctx context.Context, topic string) (int32, error) {
	text, err := c.setting(ctx, topic, "max.message.bytes")
	if isAny(err, kerr.TopicAuthorizationFailed, kerr.UnknownTopicOrPartition, errIncompleteReply) {
		return defaultBatchBytes, nil // if the limit is lower, the broker says so
	}
	if err != nil {
		return 0, err
	}
	limit, err := strconv.ParseInt(text, 10, 32)
	return int32(min(max(limit, 512), 64<<20)), err // the range that fits the client's requests
}

// abort ends the open transaction of an epoch. The broker refuses this for an epoch that has ended.
func (c *cluster) abort(ctx context.Context, e epoch) error {
	req := kmsg.NewPtrEndTxnRequest()
	req.TransactionalID, req.ProducerID, req.ProducerEpoch = c.id, e.producerID, e.number
	resp, err := req.RequestWith(ctx, c.client)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.ErrorCode)
}
