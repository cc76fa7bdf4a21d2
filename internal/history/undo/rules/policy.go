package rules

// Policy says what becomes of a part that somebody else has changed after a matching change.
type Policy uint8

// The policies, and their number.
const (
	Keep      Policy = iota // the part stays as it is
	Merge                   // the others' changes are repeated on the former value
	Overwrite               // the part gets its former value

	Policies = 3
)

// Cause says why a part is a conflict, is overwritten, or is a collision.
type Cause string

// The causes of conflicts. Merge resolves those with the first two, unless their transaction stays.
const (
	CauseChanged       Cause = "changed"
	CauseCreatedAgain  Cause = "created-again"
	CauseType          Cause = "type"
	CauseOverflow      Cause = "overflow"
	CauseEvicted       Cause = "evicted"
	CauseMoved         Cause = "moved"
	CauseCommand       Cause = "command"
	CauseUnnamed       Cause = "unnamed"
	CauseConsumerGroup Cause = "consumer-group"
	CauseTransaction   Cause = "transaction"
)

// The causes of overwritten parts, other than a plain later change.
const (
	CauseStillBad Cause = "still-bad"
	CauseNoFormer Cause = "no-former-value"
	CauseOutlived Cause = "outlived"
	CauseNotJSON  Cause = "not-json"
)

// The causes of collisions.
const (
	CauseCounter      Cause = "counter"
	CauseCreatedTwice Cause = "created-twice"
	CauseRebuilt      Cause = "rebuilt"
	CauseUnread       Cause = "unread"
)

// details explains the causes. CauseTransaction and CauseUnread come with a Reason instead.
var details = map[Cause]string{
	CauseChanged:       "somebody else has changed it since",
	CauseCreatedAgain:  "somebody else has created the key again",
	CauseType:          "somebody else has given the key another type",
	CauseOverflow:      "a later change does not work on the former value, or overflows",
	CauseEvicted:       "the key has been evicted since",
	CauseMoved:         "somebody else has moved it to another key",
	CauseCommand:       "a later command can't be repeated on the former value",
	CauseUnnamed:       "the log does not say which command has changed it since",
	CauseConsumerGroup: "a consumer group that is in use would be lost",
	CauseStillBad:      "somebody else has written the bad value again",
	CauseNoFormer:      "the selected changes have created it, so it has no former value",
	CauseOutlived:      "the selected changes have kept the key beyond its former TTL, so no former key is left",
	CauseNotJSON:       "the value is no JSON object, so kevy can't tell its fields apart",
	CauseCounter:       "the counter has gone through numbers that it had before",
	CauseCreatedTwice:  "somebody else has created a key of this name with other values",
	CauseRebuilt: "the list was built again with former elements, so a merge has them twice. If it is a cache, " +
		"delete it after the merge",
}
