package search

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/test/relay/daemon"
)

// The server listens only on the loopback address, and ignores how full the disk is.
const settings = `
discovery.type: single-node
network.host: 127.0.0.1
http.port: %d
transport.port: %d
http.max_content_length: 6mb
cluster.routing.allocation.disk.threshold_enabled: false
node.roles: [cluster_manager, data, ingest]
path.repo: snapshots
`

// These options let the JVM start quickly. OpenSearch does not start without its agent.
const jvmOptions = `
-Xms512m
-Xmx512m
-XX:+UseSerialGC
-XX:TieredStopAtLevel=1
-Djava.io.tmpdir=${OPENSEARCH_TMPDIR}
-javaagent:agent/opensearch-agent.jar
`

const logSettings = `
appender.console.type = Console
appender.console.name = console
rootLogger.level = warn
rootLogger.appenderRef.console.ref = console
`

// server is the OpenSearch of all tests.
type server struct {
	prefix    string // of the conda environment
	dir, addr string
	process   *daemon.Process
}

var (
	node     server
	nodeOnce sync.Once
	errInit  error
)

func TestMain(m *testing.M) {
	code := proc.Main(m)
	if node.process != nil {
		node.process.End(os.Kill)
	}
	_ = os.RemoveAll(node.dir)
	os.Exit(code)
}

// needServer starts the server, unless it runs.
func needServer(t testing.TB) {
	t.Helper()
	prefix := filepath.Join(cmp.Or(os.Getenv("TESTKIT_PEERS"), "/opt/peers"), "opensearch")
	if _, err := os.Stat(prefix + "/bin/opensearch"); err != nil {
		daemon.Missing(t, "OpenSearch is not installed: micromamba create -p "+prefix+" -c conda-forge opensearch=3.5")
	}
	nodeOnce.Do(func() { errInit = node.create(prefix) })
	if errInit != nil {
		t.Fatal(errInit)
	}
}

func (s *server) create(prefix string) (err error) {
	port, err := proc.FreePort()
	transportPort, transportErr := proc.FreePort()
	dir, dirErr := os.MkdirTemp("", "kevy-opensearch")
	if err := cmp.Or(err, transportErr, dirErr); err != nil {
		return err
	}
	s.prefix, s.dir, s.addr = prefix, dir, fmt.Sprint("127.0.0.1:", port)

	// The server gets a home of its own. It starts sooner with only the modules that the sink needs.
	for _, name := range []string{"config", "tmp", "plugins", "modules"} {
		err = cmp.Or(err, os.Mkdir(filepath.Join(dir, name), 0o700))
	}
	for _, name := range []string{"bin", "lib", "agent", "modules/reindex", "modules/transport-netty4"} {
		err = cmp.Or(err, os.Symlink(filepath.Join(prefix, "libexec/opensearch", name), filepath.Join(dir, name)))
	}
	for name, content := range map[string]string{
		"opensearch.yml":    fmt.Sprintf(settings, port, transportPort),
		"jvm.options":       jvmOptions,
		"log4j2.properties": logSettings,
	} {
		err = cmp.Or(err, os.WriteFile(filepath.Join(dir, "config", name), []byte(content), 0o600))
	}
	if err := cmp.Or(err, daemon.HandOver(dir)); err != nil {
		return err
	}
	return s.start()
}

func (s *server) start() (err error) {
	cmd := daemon.Command(s.dir, s.prefix+"/libexec/opensearch/bin/opensearch")
	cmd.Env = []string{
		"PATH=" + os.Getenv("PATH"), "OPENSEARCH_JAVA_HOME=" + s.prefix + "/lib/jvm",
		"OPENSEARCH_HOME=" + s.dir, "OPENSEARCH_PATH_CONF=" + s.dir + "/config", "OPENSEARCH_TMPDIR=" + s.dir + "/tmp",
	}
	s.process, err = daemon.Start(cmd, func() error {
		_, err := send("GET /_cluster/health?wait_for_status=yellow", "")
		return err
	})
	return err
}

func (s *server) crash(t testing.TB) {
	s.process.End(os.Kill)
	if err := s.start(); err != nil {
		t.Fatal(err)
	}
}

// send sends a request such as "GET /users", and returns the body of a successful reply.
func send(request, body string) ([]byte, error) {
	method, path, _ := strings.Cut(request, " ")
	req, err := http.NewRequest(method, "http://"+node.addr+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	reply, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode/100 != 2 {
		err = fmt.Errorf("%s: %s: %s", request, resp.Status, reply)
	}
	return reply, err
}

// call sends a request that must succeed.
func call(t testing.TB, request, body string) []byte {
	t.Helper()
	reply, err := send(request, body)
	if err != nil {
		t.Fatal(err)
	}
	return reply
}

// source is a document of the sink.
type source struct {
	DB        int
	Key, Type string
	KeyBase64 []byte `json:"key_base64"`
	Value     json.RawMessage
	Expires   int64
}

// find returns all documents that a query in Lucene's syntax finds. A missing index has none.
func find(t testing.TB, index, query string) (found []source) {
	t.Helper()
	path := "/" + url.QueryEscape(index)
	call(t, "POST "+path+"/_refresh?ignore_unavailable=true", "")
	reply := call(t, "POST "+path+"/_search?ignore_unavailable=true&scroll=1m&size=5000&q="+url.QueryEscape(query), "")
	for {
		var page struct {
			Scroll string `json:"_scroll_id"`
			Hits   struct {
				Hits []struct {
					Source source `json:"_source"`
				}
			}
		}
		if err := json.Unmarshal(reply, &page); err != nil {
			t.Fatal(err)
		}
		for _, hit := range page.Hits.Hits {
			hit.Source.Key += string(hit.Source.KeyBase64)
			found = append(found, hit.Source)
		}
		if len(page.Hits.Hits) < 5000 {
			// Other scrolls stay, because the relay's delete_by_query has one.
			_, _ = send("DELETE /_search/scroll", fmt.Sprintf(`{"scroll_id": %q}`, page.Scroll))
			return found
		}
		reply = call(t, "POST /_search/scroll", fmt.Sprintf(`{"scroll": "1m", "scroll_id": %q}`, page.Scroll))
	}
}
