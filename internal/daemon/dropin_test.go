package daemon

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestUnknownParameters gives each line in a file and as a flag.
func TestUnknownParameters(t *testing.T) {
	for line, starts := range map[string]bool{
		"config-rewrite-source-aware yes": true,
		"next-years-limits 1 -2 3":        true,
		"search-timeout 500":              true,
		"search.reader-threads 4":         true,

		"loadmodule /usr/local/lib/redis/modules//redisbloom.so": true,
		"loadmodule /usr/local/lib/redis/modules/own.so":         false,
		"loadmodule /opt/rejson.so":                              false,

		"maxmemroy 1gb":          false,
		"bnid 127.0.0.1":         false,
		"require-password x":     false,
		"tls-groups X25519":      false,
		"acl-default-deny yes":   false,
		"enable-new-command no":  false,
		"rest-of-a-broken-value": false,

		"archive s3://bucket":             false,
		"maxmemory-pol allkeys-lru":       false,
		"archive-bucket backups":          false,
		"history-days 7":                  false,
		"requirepwd x":                    false,
		"config-file redis.conf":          false,
		"server-threads 2 redis.conf":     false,
		"server-threads 2 -requirepass x": false,

		"CONFIG SET requirepass sesame":           false,
		"redis-cli config set protected-mode yes": false,
		"redis-cli config set maxmemory 1gb":      true,
		"next-years-owner user":                   true,
	} {
		file := filepath.Join(t.TempDir(), "redis.conf")
		if err := os.WriteFile(file, []byte(line+"\nport 7000\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, args := range [][]string{{file}, strings.Fields("--" + line + " --port 7000")} {
			if _, err := loadConfig(Options{Args: args, Stdout: io.Discard}); err == nil {
				t.Errorf("%s: kevy takes it under its own name", line)
			}
			cfg, err := loadConfig(Options{Args: args, AsRedis: true, Stdout: io.Discard})
			if (err == nil) != starts {
				t.Errorf("%s, in %q: %v", line, args, err)
			}
			if err != nil {
				continue
			}
			if cfg.Port != 7000 || !strings.Contains(fmt.Sprint(cfg.Warnings), strings.Fields(line)[0]+" is ignored") {
				t.Errorf("%s: port %d, warnings %q", line, cfg.Port, cfg.Warnings)
			}
			if cfg.File != "" {
				err := cfg.Rewrite()
				if text, _ := os.ReadFile(file); err != nil || !strings.Contains(string(text), line) {
					t.Errorf("%s: CONFIG REWRITE gives %q, %v", line, text, err)
				}
			}
		}
	}
}

// GitLab names a file and a directory of CAs, also where TLS is off.
func TestCADirectoryWithoutTLS(t *testing.T) {
	args := []string{"--tls-ca-cert-dir", "/missing/certs/", "--tls-ca-cert-file", "/missing/certs/cacert.pem"}
	if _, err := loadConfig(Options{Args: args, AsRedis: true, Stdout: io.Discard}); err != nil {
		t.Error(err)
	}
}
