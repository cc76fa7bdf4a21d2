package nats

import (
	"errors"
	"fmt"
	"slices"

	"github.com/nats-io/nats.go"

	"github.com/kevydb/kevy/internal/relay/sink"
)

// apiError is a refusal by JetStream.
type apiError struct {
	Code        int    `json:"err_code"`
	Description string `json:"description"`
}

func (e *apiError) Error() string {
	return fmt.Sprintf("%s (JetStream error %d)", e.Description, e.Code)
}

// JetStream's error codes.
const (
	codeNoMessage           = 10037
	codeNotEnabledInAccount = 10039
	codeInvalidConfig       = 10052
	codeMessageTooLarge     = 10054
	codeStreamExists        = 10058
	codeStreamNotFound      = 10059
	codeWrongStream         = 10060
	codeSubjectsOverlap     = 10065
	codeWrongSequence       = 10071
	codeNoReplicas          = 10074
	codeHeadersTooLarge     = 10097
	codeSealed              = 10109
	codeMaxBytesRequired    = 10113
	codeSequenceInFlight    = 10164
	codeBatchesDisabled     = 10174
	codeBatchIncomplete     = 10176
	codeBatchTooLarge       = 10199
)

func hasCode(err error, codes ...int) bool {
	refusal, ok := errors.AsType[*apiError](err)
	return ok && slices.Contains(codes, refusal.Code)
}

// isConflict reports whether another message has reached the position's subject first.
func isConflict(err error) bool { return hasCode(err, codeWrongSequence, codeSequenceInFlight) }

func isAny(err error, targets ...error) bool {
	return slices.ContainsFunc(targets, func(target error) bool { return errors.Is(err, target) })
}

func hasClass(err error) bool { return isAny(err, sink.ErrFenced, sink.ErrRejected, sink.ErrPermanent) }

// classify gives an error its class, unless it has one. A full stream gets none: the relay waits.
func classify(err error) error {
	switch {
	case hasClass(err):
		return err
	case hasCode(err, codeMessageTooLarge, codeHeadersTooLarge, codeBatchTooLarge):
		return fmt.Errorf("%w: %w", sink.ErrTooLarge, err)
	case hasCode(err, codeBatchIncomplete):
		return fmt.Errorf("%w; if this repeats, the server's log says which limit the batch exceeds", err)
	case sink.TLSRefused(err),
		isAny(err, nats.ErrAuthorization, nats.ErrPermissionViolation, nats.ErrSecureConnWanted, nats.ErrNkeysNotSupported),
		hasCode(err, codeNotEnabledInAccount, codeInvalidConfig, codeWrongStream, codeSubjectsOverlap, codeNoReplicas,
			codeSealed, codeMaxBytesRequired, codeBatchesDisabled):
		return fmt.Errorf("%w: %w", sink.ErrPermanent, err)
	}
	return err
}
