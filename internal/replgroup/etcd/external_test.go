package etcd

import (
	"crypto/tls"
	"fmt"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/client/pkg/v3/transport"
	"go.etcd.io/etcd/server/v3/etcdserver"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3rpc"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
)

// startEtcd starts an empty etcd that serves clients on port.
func startEtcd(t testing.TB, port *sharedPort, secure *tls.Config) (srv *etcdserver.EtcdServer, stop func()) {
	self := memberInfo{Addr: "external", PeerURL: "http://" + port.Addr().String()}
	how := launch{dir: t.TempDir(), members: []memberInfo{self}}
	cfg, err := serverConfig(self, how, transport.TLSInfo{}, timingFor(0))
	if err != nil {
		t.Fatal(err)
	}
	cfg.AuthToken, cfg.BcryptCost, cfg.TokenTTL = "simple", 4, 300
	m := startMember(cfg, testLogger(t))
	<-m.started
	<-m.srv.ReadyNotify()

	silenceGRPC()
	server := v3rpc.Server(m.srv, secure, nil)
	go server.Serve(port.open())
	stop = func() {
		server.Stop()
		m.fail(errStopped)
		<-m.stopped
	}
	t.Cleanup(stop)
	return m.srv, stop
}

func openExternal(t testing.TB, e External) *Store {
	s, err := Open(Options{External: e})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return s
}

// requireLogin makes the user "kevy", who may use only the keys of kevy.
func requireLogin(t *testing.T, srv *etcdserver.EtcdServer, password string) {
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{"root", "kevy"} {
		must(srv.UserAdd(t.Context(), &pb.AuthUserAddRequest{Name: name, Password: password}))
		must(srv.RoleAdd(t.Context(), &pb.AuthRoleAddRequest{Name: name}))
		must(srv.UserGrantRole(t.Context(), &pb.AuthUserGrantRoleRequest{User: name, Role: name}))
	}
	prefix := &authpb.Permission{PermType: authpb.Permission_READWRITE, Key: []byte("/kevy/"), RangeEnd: []byte("/kevy0")}
	must(srv.RoleGrantPermission(t.Context(), &pb.AuthRoleGrantPermissionRequest{Name: "kevy", Perm: prefix}))
	must(srv.AuthEnable(t.Context(), &pb.AuthEnableRequest{}))
}

func TestExternalEtcdIsStoppedAndWiped(t *testing.T) {
	t.Parallel()
	dead, port := newPort(t), newPort(t)
	e := External{URLs: []string{"http://" + dead.Addr().String(), "http://" + port.Addr().String() + "/"}}
	writer, other := openExternal(t, e), openExternal(t, e)
	_, stop := startEtcd(t, port, nil)
	checkStore(t, writer, other)
	awaitKeys := checkPrefixStore(t, writer, other)

	await := watch(t, other)
	await("three")
	stop()
	startEtcd(t, port, nil)
	await("")
	awaitKeys(nil)
	put(t, writer, "after the wipe")
	await("after the wipe")
	write(t, writer, "/p/c", "1")
	awaitKeys(map[string]string{"/p/c": "1"})
}

func TestExternalEtcdWithTLSAndLogin(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	cert, certKey := proc.Certificate(t)
	otherCert, _ := proc.Certificate(t)
	secure, err := transport.TLSInfo{CertFile: cert, KeyFile: certKey, TrustedCAFile: cert}.ServerConfig()
	if err != nil {
		t.Fatal(err)
	}
	port := newPort(t)
	srv, stop := startEtcd(t, port, secure)
	requireLogin(t, srv, "the secret")
	right := External{
		URLs: []string{"https://" + port.Addr().String()}, User: "kevy", Password: "the secret",
		CAFile: cert, CertFile: cert, KeyFile: certKey,
	}
	s := openExternal(t, right)
	checkStore(t, s, s)

	for want, change := range map[string]func(*External){
		"authentication failed": func(e *External) { e.Password = "another secret" },
		"user name is empty":    func(e *External) { e.User, e.Password = "", "" },
		"x509":                  func(e *External) { e.CAFile = otherCert },
		"certificate required":  func(e *External) { e.CertFile, e.KeyFile = "", "" },
	} {
		wrong := right
		change(&wrong)
		s := openExternal(t, wrong)
		wait.NoError(t, "a failed read", func() error {
			_, err := s.Read(within(t, 200*time.Millisecond), key)
			if err == nil || strings.Contains(err.Error(), "secret") {
				t.Fatalf("the error is %v", err)
			}
			if !strings.Contains(err.Error(), want) {
				return fmt.Errorf("the error is %w, want %q", err, want)
			}
			return nil
		})
	}

	// A new etcd does not know the token of the first login.
	await := watch(t, s)
	await("three")
	stop()
	srv, _ = startEtcd(t, port, secure)
	requireLogin(t, srv, "the secret")
	put(t, s, "after the wipe")
	await("after the wipe")
}

func TestMissingTLSFileOfAnExternalEtcd(t *testing.T) {
	_, err := Open(Options{External: External{URLs: []string{"https://127.0.0.1:1"}, CAFile: t.TempDir() + "/ca.pem"}})
	if err == nil || !strings.Contains(err.Error(), "ca.pem") {
		t.Fatalf("the error is %v", err)
	}
}
