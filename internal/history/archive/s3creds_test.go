package archive_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/history/archive"
)

// TestRefusedRole lets each kind of cloud role be refused. The error must show the refusal.
func TestRefusedRole(t *testing.T) {
	cloud := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusForbidden)
		fmt.Fprint(w, `<ErrorResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><Error><Code>AccessDenied</Code>`+
			`<Message>this pod is not trusted</Message></Error></ErrorResponse>`)
	}))
	defer cloud.Close()
	archive.SendRolesTo(t, cloud.URL)
	endpoint := provider(t, func(w http.ResponseWriter, _ *http.Request) bool {
		w.WriteHeader(http.StatusForbidden)
		return true
	})

	// Nothing of the machine's own configuration may take part.
	for _, entry := range os.Environ() {
		if name, _, _ := strings.Cut(entry, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("HOME", t.TempDir())
	token := filepath.Join(t.TempDir(), "token")
	must(t, os.WriteFile(token, []byte("token"), 0o600))

	for name, tc := range map[string]struct{ variable, value, want string }{
		"web identity": {"AWS_WEB_IDENTITY_TOKEN_FILE", token, "this pod is not trusted"},
		"no token":     {"AWS_WEB_IDENTITY_TOKEN_FILE", token + "-missing", "token-missing"},
		"container":    {"AWS_CONTAINER_CREDENTIALS_FULL_URI", cloud.URL, "FULL_URI failed: 403"},
		"instance":     {"AWS_EC2_METADATA_DISABLED", "false", "instance's role failed: 403"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv(tc.variable, tc.value)
			_, _, err := archive.OpenFS(t.Context(), openStore(t, "s3://bucket/kevy?region=r&endpoint="+endpoint))
			if err == nil || !strings.Contains(err.Error(), tc.want) {
				t.Errorf("got %v, want %q", err, tc.want)
			}
		})
	}
}
