package undo

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/kevydb/kevy/state"
)

// TestClaimSet: a claim comes back as it was put, and only large ones are on the Go heap.
func TestClaimSet(t *testing.T) {
	part := func(typ state.Type, name string, former value, touched bool) []claimedPart {
		return []claimedPart{{partID: partID{typ: state.TypeSet}}, {partID{typ, name}, former, touched}}
	}
	claims := []*claim{
		{parts: part(state.TypeList, "", value{exists: true, whole: &whole{length: 1}}, false)},
		{parts: part(state.TypeString, "", value{exists: true, text: strings.Repeat("v", mostPacked)}, false)},
		{parts: part(state.TypeHash, "f", value{exists: true, text: "\x00v", ttl: 1 << 45}, false), deleted: true},
		{parts: part(state.TypeZSet, "m", value{}, true), recreated: true},
		{lastTTL: 7, shared: true},
		{},
		{},
	}
	claims[5].ttl.former, claims[5].ttl.claimed, claims[6].ttl.touched = 1<<44, true, true

	s := newClaimSet(1)
	defer s.release()
	for i, c := range claims {
		key := fmt.Append(nil, i)
		if err := s.put(key, c); err != nil || !reflect.DeepEqual(s.get(key), c) {
			t.Errorf("claim %d: %+v, %v; want %+v", i, s.get(key), err, c)
		}
	}
	if s.len() != len(claims) || len(s.large) != 2 {
		t.Errorf("%d claims, of which %d are large", s.len(), len(s.large))
	}
	if err := s.remove([]byte("0")); err != nil || s.get([]byte("0")) != nil || len(s.large) != 1 {
		t.Errorf("a removed claim is still there: %v", err)
	}
}
