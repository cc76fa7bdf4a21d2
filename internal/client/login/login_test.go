package login

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/client"
)

// describe returns an endpoint as "ADDRESS USER:PASSWORD", with " TLS" if it uses TLS.
func describe(e client.Endpoint) string {
	text := fmt.Sprintf("%s %s:%s", e.Addr, e.User, e.Password)
	if e.Dial != nil {
		text += " TLS"
	}
	return text
}

// options returns the options of flags that are written as NAME=VALUE.
func options(flags string) *Options {
	o := new(Options)
	for word := range strings.FieldsSeq(flags) {
		name, value, _ := strings.Cut(word, "=")
		for _, f := range Flags {
			if f.Name == name {
				f.Set(o, value)
			}
		}
	}
	return o
}

func TestEndpoint(t *testing.T) {
	t.Setenv("KEVY_REQUIREPASS", "env")
	t.Chdir("/")
	for _, tc := range []struct{ text, flags, want string }{
		{"h", "", "h:6379 :env"},
		{"h:7", "", "h:7 :env"},
		{":7", "", "127.0.0.1:7 :env"},
		{"10.0.0.1", "", "10.0.0.1:6379 :env"},
		{"::1", "", "[::1]:6379 :env"},
		{"[::1]", "", "[::1]:6379 :env"},
		{"[fe80::1%eth0]:7", "", "[fe80::1%eth0]:7 :env"},
		{":p@h", "", "h:6379 :p"},
		{"/run/s", "", "/run/s :env"},
		{"./s", "", "/s :env"},
		{"unix://u:p@/run/s", "", "/run/s u:p"},
		{"redis://h/0", "", "h:6379 :env"},
		{"VALKEY://u@[::1]:7", "", "[::1]:7 u:env"},
		{"rediss://u:a%2Fb@h", "", "h:6379 u:a/b TLS"},
		{"valkeys://u:@h:7", "", "h:7 u: TLS"},
		{"redis://u:p@h", "login-user=v password=q", "h:6379 v:q"},
		{"redis://u:p@h", "password=", "h:6379 u:"},
		{"h", "tls=true", "h:6379 :env TLS"},
		{"h", "tls=false", "h:6379 :env"},
	} {
		if e, err := options(tc.flags).Endpoint(tc.text); err != nil || describe(e) != tc.want {
			t.Errorf("%s %s: %s, %v; want %s", tc.text, tc.flags, describe(e), err, tc.want)
		}
	}
}

func TestEndpointRefused(t *testing.T) {
	for _, tc := range []struct{ text, flags, want string }{
		{"", "", "want host:port"},
		{"6379", "", "want host:port"},
		{":", "", "want host:port"},
		{"h:port", "", "want host:port"},
		{"a b", "", "want host:port"},
		{"a,b", "", "want host:port"},
		{"run/s", "", "want host:port"},
		{"http://h", "", "want host:port"},
		{"redis://", "", "want redis://"},
		{"redis://h/1", "", "want redis://"},
		{"u:sesame@h:7", "", "want redis://"},
		{":sesame@h:7", "", "must begin with redis://"},
		{"redis://h?db=1", "", "no parameters"},
		{"redis://u:1/sesame@h", "", "want redis://"},
		{"redis://h?password=sesame", "", "want redis://"},
		{"unix://s", "", "want unix://"},
		{"/run/a:1", "", "no colon"},
		{"redis://:sesame@h", "tls=true", "--tls goes with"},
		{"/run/s", "tls=true", "--tls goes with"},
		{"h", "tls-ca-cert-file=ca", "rediss://"},
		{"rediss://h", "tls-key-file=key", "need each other"},
	} {
		_, err := options(tc.flags).Endpoint(tc.text)
		if err == nil || !strings.Contains(err.Error(), tc.want) || strings.Contains(err.Error(), "sesame") {
			t.Errorf("%s %s: %v, want %s", tc.text, tc.flags, err, tc.want)
		}
	}
}

// TestEndpoints checks that each of two servers keeps what its URL says.
func TestEndpoints(t *testing.T) {
	o := options("login-user=v password=q tls=true")
	a, b, err := o.Endpoints("redis://u:p@a", "b")
	if err != nil || describe(a) != "a:6379 u:p" || describe(b) != "b:6379 v:q TLS" {
		t.Errorf("%s, %s, %v", describe(a), describe(b), err)
	}
	if _, _, err := o.Endpoints("redis://a", "redis://b"); err == nil {
		t.Error("--tls is accepted although neither server uses it")
	}
}
