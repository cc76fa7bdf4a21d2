package etcd

import (
	"crypto/ed25519"
	"crypto/tls"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
)

// listMembers asks a node's etcd port for the members. It returns "" if the port refuses.
func listMembers(n *node, scheme string, config *tls.Config) string {
	transport := &http.Transport{TLSClientConfig: config}
	defer transport.CloseIdleConnections()
	resp, err := (&http.Client{Transport: transport}).Get(scheme + "://" + n.port.Addr().String() + "/members")
	if err != nil {
		return ""
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(resp.Body)
	if resp.StatusCode != http.StatusOK {
		return ""
	}
	return string(body)
}

// etcdTLS returns the configuration with which a founder's etcd dials.
func etcdTLS(t *testing.T, n *node) *tls.Config {
	config, err := n.own.port.clientTLS(n.own.folder).ClientConfig()
	if err != nil {
		t.Fatal(err)
	}
	return config
}

func TestTheEtcdPortAdmitsOnlyFounders(t *testing.T) {
	g, a, b, _ := startGroup(t)
	if members := listMembers(a, "https", etcdTLS(t, b)); !strings.Contains(members, b.port.Addr().String()) {
		t.Fatalf("a founder gets the members %q", members)
	}
	if listMembers(a, "http", nil) != "" {
		t.Error("the port answers without TLS")
	}

	ordinary, err := tls.LoadX509KeyPair(proc.Certificate(t))
	if err != nil {
		t.Fatal(err)
	}
	// This is all that somebody can have kept from a time without a password.
	public, private, _ := ed25519.GenerateKey(nil)
	kept, err := b.own.port.vouch(public)
	if err != nil {
		t.Fatal(err)
	}
	for name, certs := range map[string][]tls.Certificate{
		"no certificate":                   nil,
		"the certificate of a client":      {ordinary},
		"b's certificate without its key":  {{Certificate: [][]byte{kept.Client}, PrivateKey: private}},
		"a certificate that b once signed": {{Certificate: [][]byte{kept.Server, kept.Client}, PrivateKey: private}},
	} {
		for _, as := range []string{"", serverName("b"), serverName("stranger")} {
			if listMembers(a, "https", &tls.Config{InsecureSkipVerify: true, ServerName: as, Certificates: certs}) != "" {
				t.Errorf("a client with %s is admitted as %q", name, as)
			}
		}
	}

	// The founder of another group is a stranger, although a could reach it.
	other := g.add("other", "other").start()
	g.awaitVoters(other)
	trusting := etcdTLS(t, other)
	trusting.InsecureSkipVerify = true
	if listMembers(a, "https", trusting) != "" {
		t.Error("the founder of another group is admitted")
	}

	g.block(a, b, true)
	if listMembers(a, "https", etcdTLS(t, b)) != "" {
		t.Error("the founders connect although the login fails")
	}
}

func TestEtcdTalksOnlyToAServerThatHasLoggedIn(t *testing.T) {
	g := newGroup(t, "a")
	a := g.nodes["a"].start()
	g.awaitVoters(a)

	// The stranger has a certificate for the right name, but a has not signed it.
	signer, err := newPeerPort("a", nil, nil, testLogger(t))
	if err != nil {
		t.Fatal(err)
	}
	public, private, _ := ed25519.GenerateKey(nil)
	for port, want := range map[*peerPort]string{signer: "", a.own.port: "members"} {
		v, err := port.vouch(public)
		if err != nil {
			t.Fatal(err)
		}
		stranger := &node{port: newPort(t)}
		config := &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{v.Server}, PrivateKey: private}}}
		server := &http.Server{
			Handler:  http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "members") }),
			ErrorLog: signer.server.ErrorLog,
		}
		go server.Serve(tls.NewListener(stranger.port.open(), config))
		if got := listMembers(stranger, "https", etcdTLS(t, a)); got != want {
			t.Errorf("the answer is %q, want %q", got, want)
		}
		server.Close()
	}
}
