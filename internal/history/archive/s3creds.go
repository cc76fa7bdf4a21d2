package archive

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
)

// roleTimeout is how long to wait for the credentials of the instance's role. Outside of a cloud
// nobody answers.
const roleTimeout = 5 * time.Second

// providers returns where to look for credentials, in this order. AWS_EC2_METADATA_DISABLED=true
// excludes the instance's role, as in AWS's own tools.
func providers(r *role) []credentials.Provider {
	all := []credentials.Provider{&credentials.EnvAWS{}, &credentials.FileAWSCredentials{}}
	if asksInstance() {
		r.Client, r.Endpoint = &http.Client{Timeout: roleTimeout}, roleEndpoint
		all = append(all, r)
	}
	return all
}

// roleEndpoint replaces the cloud's addresses for all kinds of roles. Only tests set it.
var roleEndpoint string

// role gets the credentials of a cloud role, and remembers why it got none. The library's chain of
// providers drops that error.
type role struct {
	credentials.IAM
	failure atomic.Pointer[error] // of the last request
}

// RetrieveWithCredContext implements credentials.Provider.
func (r *role) RetrieveWithCredContext(cc *credentials.CredContext) (credentials.Value, error) {
	v, err := r.IAM.RetrieveWithCredContext(cc)
	r.failure.Store(&err)
	return v, err
}

// asksInstance reports whether to ask for the role of the instance or the container.
func asksInstance() bool {
	return roleVariable() != "" || !strings.EqualFold(os.Getenv("AWS_EC2_METADATA_DISABLED"), "true")
}

// roleVariable returns the environment variable that gives this container a role, or "".
func roleVariable() string {
	for _, name := range []string{
		"AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "AWS_CONTAINER_CREDENTIALS_FULL_URI",
	} {
		if os.Getenv(name) != "" {
			return name
		}
	}
	return ""
}

// denied explains a refused request that was sent without credentials. It names the missing ones,
// and says why the role gave none.
func (s *s3Store) denied(err error) error {
	v, credErr := s.clients.credentials.GetWithContext(nil)
	if credErr == nil && !v.SignerType.IsAnonymous() {
		return err
	}

	// The role's error is only quoted: a missing token file must not look like a missing object.
	cause := missingCredentials(os.Getenv)
	if failure := s.clients.role.failure.Load(); failure != nil && *failure != nil {
		if variable := roleVariable(); variable != "" {
			cause = fmt.Sprintf("the request for the role of %s failed: %v", variable, *failure)
		} else {
			cause += fmt.Sprintf(". The request for the instance's role failed: %v", *failure)
		}
	}
	return fmt.Errorf("%w: the request was sent without credentials: %s", err, cause)
}

// missingCredentials says how to provide credentials.
func missingCredentials(env func(string) string) string {
	id, secret := env("AWS_ACCESS_KEY_ID")+env("AWS_ACCESS_KEY"), env("AWS_SECRET_ACCESS_KEY")+env("AWS_SECRET_KEY")
	switch {
	case id != "" && secret == "":
		return "AWS_ACCESS_KEY_ID is set, but AWS_SECRET_ACCESS_KEY is not"
	case id == "" && secret != "":
		return "AWS_SECRET_ACCESS_KEY is set, but AWS_ACCESS_KEY_ID is not"
	}
	profile, file := env("AWS_PROFILE"), env("AWS_SHARED_CREDENTIALS_FILE")
	if profile == "" {
		profile = "default"
	}
	if file == "" {
		file = "~/.aws/credentials"
	}
	return fmt.Sprintf("set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY in the environment of this process, or put the "+
		"profile %q into %s (AWS_PROFILE and AWS_SHARED_CREDENTIALS_FILE name others), or give the instance a role",
		profile, file)
}
