package archive

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
)

// roleTimeout is how long to wait for the credentials of the instance's role. Outside of a cloud
// nobody answers.
const roleTimeout = 5 * time.Second

// providers returns where to look for credentials, in this order. AWS_EC2_METADATA_DISABLED=true
// excludes the instance's role, as in AWS's own tools.
func providers() []credentials.Provider {
	all := []credentials.Provider{&credentials.EnvAWS{}, &credentials.FileAWSCredentials{}}
	if asksInstance() {
		all = append(all, &credentials.IAM{Client: &http.Client{Timeout: roleTimeout}})
	}
	return all
}

// asksInstance reports whether to ask for the role of the instance or the container.
func asksInstance() bool {
	for _, name := range []string{
		"AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "AWS_CONTAINER_CREDENTIALS_FULL_URI",
	} {
		if os.Getenv(name) != "" {
			return true
		}
	}
	return !strings.EqualFold(os.Getenv("AWS_EC2_METADATA_DISABLED"), "true")
}

// denied explains a refused request that was sent without credentials: it names the missing ones.
func (s *s3Store) denied(err error) error {
	v, credErr := s.clients.credentials.GetWithContext(nil)
	if credErr == nil && !v.SignerType.IsAnonymous() {
		return err
	}
	return fmt.Errorf("%w: the request was sent without credentials: %s", err, missingCredentials(os.Getenv))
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
