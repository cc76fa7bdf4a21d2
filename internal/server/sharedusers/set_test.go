package sharedusers

import (
	"testing"

	"github.com/kevydb/kevy/internal/server/acl"
)

// Nodes of different versions compare their sums. U+1FAE9 is a character of Unicode 16.
func TestSumOfUsersIsThatOfTheReleases(t *testing.T) {
	users, err := acl.Parse("a user", []string{
		"default on nopass ~* &* +@all",
		"é\U0001fae9 on >pw ~é:* ~\U0001fae9:* +@all",
	})
	if err != nil {
		t.Fatal(err)
	}
	const want = "4a3dfbb3db156eaed1aea4b5136520ee8d3f995f023186d8f8cf720ef019543e"
	if got := sumOf(users); got != want {
		t.Errorf("the sum is %s, want %s", got, want)
	}
}
