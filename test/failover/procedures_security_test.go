package failover

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
)

func addPassword(d *drill) {
	d.Group = d.newGroup("--requirepass=", "--masterauth=")
	d.password = ""
	d.begin()
	d.says("| password | `masterauth`, or `masteruser` and that user too | `requirepass`, or `default off` |")
	d.roll(d.Nodes, "--masterauth", oldPassword)
	d.roll(d.Nodes, "--requirepass", oldPassword)
	d.password = oldPassword
}

func addTLS(d *drill) {
	d.begin()
	d.says("| TLS | `tls-port` and the three TLS files | `tls-replication yes`, and the TLS ports in `cluster-nodes` |")
	cert, key := proc.Certificate(d.t)
	var list, primaryPorts []string
	for _, n := range d.Nodes {
		secure := &group.Node{Host: n.Host, Port: group.ReservePort(d.t)}
		list, primaryPorts = append(list, secure.Addr()), append(primaryPorts, secure.PrimaryAddr())
		n.Flags = []string{"--tls-port", fmt.Sprint(secure.Port), "--tls-auth-clients", "no"}
	}
	d.roll(d.Nodes, "--tls-cert-file", cert, "--tls-key-file", key, "--tls-ca-cert-file", cert)

	secondPass := []string{"--tls-replication", "yes", "--cluster-nodes", strings.Join(list, ",")}
	d.roll(d.Nodes[:1], secondPass...)
	d.says("During the second pass, clients must change to the new ports.")
	d.connectTo(&tls.Dialer{Config: &tls.Config{InsecureSkipVerify: true}}, primaryPorts...)
	d.roll(d.Nodes[1:], secondPass...)
}

func changePassword(d *drill) {
	d.send(d.says("ACL SETUSER default >NEW"), d.Nodes[0])
	d.SetPassword("NEW")
	d.send(d.says("CONFIG SET masterauth NEW"), d.Nodes...)
	d.send(d.says("CONFIG SET requirepass NEW"), d.Nodes[0])

	// The probe of a pod still has the old password.
	d.status(0, "The node is ready.", "--ready")
	d.usePassword("NEW")
}

// restartAll stops all nodes, and then starts them with other flags, as Compose does.
func (d *drill) restartAll(flags ...string) {
	for _, n := range d.Nodes {
		n.Stop()
		n.Flags = flags
	}
	d.StartAll()
}

// beginSharing is begin, and returns when all nodes have stored the shared users.
func (d *drill) beginSharing() {
	d.begin()
	d.send([]string{"ACL", "SETUSER", "app"}, d.Nodes[0])
}

func restartWithNewPassword(d *drill) {
	d.beginSharing()
	d.restartAll("--requirepass", "NEW", "--masterauth=")
	d.status(4, "Problems:\n  * The stored shared users refuse")
	d.status(1, "try the former one", "--password", "NEW")
	d.status(4, "The node is not ready.", "--password", "NEW", "--ready")

	d.send(d.says("CONFIG SET masterauth OLD"), d.Nodes...)
	d.writesGoOn()
	changePassword(d)
}

func replaceLostPassword(d *drill) {
	d.beginSharing()
	d.says("restart all nodes with `cluster-share-users no`")
	d.usePassword("NEW")
	d.restartAll("--cluster-share-users", "no")
	d.healthy()
	d.restartAll()
}

// makeCertificate runs the guide's command, and returns the contents of the two files.
func (d *drill) makeCertificate() (cert, key []byte) {
	words := slices.Concat(d.says("openssl req -x509 -newkey rsa:2048 -nodes -days 365 -subj /CN=kevy"),
		d.says("-addext subjectAltName=IP:127.0.0.1,DNS:localhost -keyout server.key -out server.crt"))
	cmd := exec.CommandContext(d.t.Context(), words[0], words[1:]...)
	cmd.Dir = d.t.TempDir()
	must(d.t, cmd.Run())
	cert, err := os.ReadFile(filepath.Join(cmd.Dir, "server.crt"))
	must(d.t, err)
	key, err = os.ReadFile(filepath.Join(cmd.Dir, "server.key"))
	must(d.t, err)
	return cert, key
}

// trusting returns a dialer that accepts only the given certificates.
func trusting(certs ...[]byte) *tls.Dialer {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(slices.Concat(certs...))
	return &tls.Dialer{Config: &tls.Config{RootCAs: roots}}
}

// putFile writes a file into the working directory of a node.
func (d *drill) putFile(n *group.Node, name string, parts ...[]byte) {
	must(d.t, os.WriteFile(filepath.Join(filepath.Dir(n.Dir), name), slices.Concat(parts...), 0o600))
}

// As in the guide for groups, one self-signed file is both the certificate and the CA.
func renewCertificate(d *drill) {
	old, oldKey := d.makeCertificate()
	var list, primaryPorts []string
	for _, n := range d.Nodes {
		secure := &group.Node{Host: n.Host, Port: group.ReservePort(d.t)}
		list, primaryPorts = append(list, secure.Addr()), append(primaryPorts, secure.PrimaryAddr())
		n.Flags = strings.Fields(fmt.Sprint("--tls-cert-file server.crt --tls-key-file server.key ",
			"--tls-verify-name yes ",
			"--tls-ca-cert-file server.crt --tls-auth-clients no --tls-replication yes --tls-port ", secure.Port))
		d.putFile(n, "server.crt", old)
		d.putFile(n, "server.key", oldKey)
	}
	for _, n := range d.Nodes {
		d.restart(n, "--cluster-nodes", strings.Join(list, ","))
	}
	d.healthy()
	d.connectTo(trusting(old), primaryPorts...)

	d.says("1. Make the new certificate in another folder. Append it to the CA file of each node and client.")
	renewed, key := d.makeCertificate()
	for _, n := range d.Nodes {
		d.putFile(n, "server.crt", old, renewed)
	}
	d.connectTo(trusting(old, renewed), primaryPorts...)

	// Each node is tried while the later ones still have the old certificate.
	d.says("2. Replace the certificate and the key on each node. If the certificate's file is also the CA file, " +
		"keep the old certificate in it, after the new one.")
	for i, n := range d.Nodes {
		d.putFile(n, "server.crt", renewed, old)
		d.putFile(n, "server.key", key)
		d.connectTo(trusting(renewed), primaryPorts[i])
		d.send([]string{"ACL", "SETUSER", "app"}, d.Nodes...) // each node dials all others
		d.healthy()
	}

	d.says("3. Remove the old certificate from all files.")
	for _, n := range d.Nodes {
		d.putFile(n, "server.crt", renewed)
	}
	d.connectTo(trusting(renewed), primaryPorts...)
}

// startSharing turns cluster-share-users on, and then hides the past from the application.
func startSharing(d *drill) {
	d.Group = d.newGroup()
	d.begin()
	d.says("Sharing begins when all nodes have the setting and equal users.")
	d.roll(d.replicasFirst(), "--cluster-share-users", "yes")
	d.send(d.says("ACL SETUSER app -@past -@feed"), d.WaitPrimary())
	d.survives()

	d.Wait("the successor to hide the past", func() error {
		err := d.client.Do(d.t.Context(), "PAST.AT", "latest", "GET", "key:0").Err()
		if err == nil || !strings.HasPrefix(err.Error(), "NOPERM") {
			return errors.Join(errors.New("the reply is not NOPERM"), err)
		}
		return nil
	})
	d.StartAll()
}

func addSharedPassword(d *drill) {
	d.Group = d.newGroup("--cluster-share-users", "yes", "--requirepass=", "--masterauth=")
	d.password = ""
	d.beginSharing()
	d.says("Skip this if there was no password.")
	d.says("A restart with the new configuration does the same.")
	d.SetPassword("NEW")
	d.roll(d.Nodes, "--requirepass", "NEW", "--masterauth", "NEW")
	d.send(d.says("CONFIG SET requirepass NEW"), d.Nodes[0])
	d.usePassword("NEW")
}

// The deleted user must not come back when the successor loads its own file.
func saveUsers(d *drill) {
	d.Group = group.New(d.t, group.Options{
		Password: d.password, Flags: []string{"--cluster-failover-time", "3s", "--cluster-share-users", "yes"},
	})
	users := fmt.Sprintf("user default on >%s ~* &* +@all\nuser app on >%s ~* +@all\nuser former on >x\n",
		d.password, appPassword)
	for _, n := range d.Nodes {
		file := filepath.Join(d.t.TempDir(), "users.acl")
		must(d.t, os.WriteFile(file, []byte(users), 0o600))
		n.Flags = append(slices.Clone(n.Flags), "--aclfile", file)
	}
	d.beginSharing()
	d.send(append(d.says("ACL DELUSER"), "former"), d.WaitPrimary())
	d.send(d.says("ACL SAVE"), d.WaitPrimary())
	d.survives()

	d.StartAll()
	d.send(d.says("ACL LOAD"), d.WaitPrimary())
	if names, err := d.client.Do(d.t.Context(), "ACL", "USERS").StringSlice(); err != nil || len(names) != 2 {
		d.t.Errorf("the users are %q, %v", names, err)
	}
}
