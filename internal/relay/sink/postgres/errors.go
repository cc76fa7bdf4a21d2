package postgres

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/kevydb/kevy/internal/relay/sink"
)

// SQLSTATE codes that the sink acts on.
const (
	lockNotAvailable      = "55P03"
	insufficientPrivilege = "42501"
	uniqueViolation       = "23505"
)

// Lists of SQLSTATE codes. Two characters stand for a whole class.
var (
	// Bad data, a constraint, a view's check option, a size limit, RAISE in a trigger.
	aboutData = []string{"22", "23", "44", "54", "P0"}
	// Among aboutData: a text that is too long for its column, a size limit of the server.
	aboutSize = []string{"22001", "54000"}
	// Not supported, login, no such database, no such schema, permissions or the table's columns.
	aboutSetup = []string{"0A", "28", "3D", "3F", "42"}
	// Among aboutData, what no event causes: a sequence at its end, triggers that call each other.
	aboutTriggers = []string{"2200H", "54001"}
	// A table was dropped, or two relays create it at once. The next Claim puts that right.
	aboutCreation = []string{"42P01", "42P07", "42710"}
	// Wrong password, no such database, no permission to connect. No other host is tried then.
	aboutLogin = []string{"28P01", "3D000", insufficientPrivilege}
)

// hasCode reports whether err is the server's, with one of the codes.
func hasCode(err error, codes ...string) bool {
	e, ok := errors.AsType[*pgconn.PgError](err)
	return ok && slices.ContainsFunc(codes, func(code string) bool { return strings.HasPrefix(e.Code, code) })
}

// refusesData reports whether the content of an event may have caused an error.
func refusesData(err error) bool {
	return hasCode(err, aboutData...) && !hasCode(err, aboutTriggers...)
}

// classify gives the error of a statement its class. A full disk, a standby, a shutdown and a
// deadlock have none, so the relay tries again.
func classify(err error) error {
	if hasCode(err, aboutSetup...) && !hasCode(err, aboutCreation...) || hasCode(err, aboutTriggers...) {
		return fmt.Errorf("%w: %w", sink.ErrPermanent, err)
	}
	return err
}

// classifyConnect gives the error of a connection its class. pgconn may have made several attempts:
// one for each address, with and without TLS. The error is permanent if every attempt that reached
// a server was refused for good.
func classifyConnect(err error) error {
	attempts := []error{err}
	if joined, ok := errors.Unwrap(err).(interface{ Unwrap() []error }); ok { //nolint:errorlint // this level
		attempts = joined.Unwrap()
	}

	refused, failed := 0, 0
	for _, attempt := range attempts {
		op, isNet := errors.AsType[*net.OpError](attempt)
		switch {
		case isNet && op.Op == "dial": // this attempt has reached no server
		case hasCode(attempt, aboutSetup...), hasCode(attempt, "22"), sink.TLSRefused(attempt), refusedByClient(attempt):
			refused++
		default:
			failed++
		}
	}
	if refused > 0 && failed == 0 || hasCode(attempts[len(attempts)-1], aboutLogin...) {
		return fmt.Errorf("%w: %w", sink.ErrPermanent, err)
	}
	return err
}

// refusedByClient reports whether the server lacks what the URL demands. pgconn has no types for
// these errors.
func refusedByClient(err error) bool {
	return slices.ContainsFunc(
		[]string{"server refused TLS", "channel binding required", "require_auth", "sslcertmode"},
		func(words string) bool { return strings.Contains(err.Error(), words) })
}
