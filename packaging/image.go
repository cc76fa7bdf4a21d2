//go:build ignore

// This program writes the container image of kevy into a file that docker load and podman load
// read. It needs no Docker engine. The same input gives the same file.
package main

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"encoding/pem"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"golang.org/x/crypto/x509roots/fallback/bundle"
)

// name is the image's name after it has been loaded.
const name = "kevy:latest"

// user is the user and group of the process. The images of Redis and Valkey use the same number, so
// kevy import can read their volumes.
const user = 999

func main() {
	binary := flag.String("binary", "", "path of a static kevy for Linux")
	licenses := flag.String("licenses", "", "path of the licenses of kevy and its libraries")
	arch := flag.String("arch", "amd64", "its architecture, as Go calls it")
	version := flag.String("version", "", "its version")
	out := flag.String("out", "", "file to write")
	flag.Parse()
	if err := write(*out, *binary, *licenses, *arch, *version); err != nil {
		fmt.Fprintln(os.Stderr, "image:", err)
		os.Exit(1)
	}
}

// write writes the image into the file out.
func write(out, binary, licenses, arch, version string) error {
	files, err := rootFiles(binary, licenses)
	if err != nil {
		return err
	}
	layer, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) {
		return io.NopCloser(bytes.NewReader(files)), nil
	}, tarball.WithMediaType(types.OCILayer))
	if err != nil {
		return err
	}
	image, err := mutate.AppendLayers(mutate.MediaType(empty.Image, types.OCIManifestSchema1), layer)
	if err != nil {
		return err
	}
	image, err = mutate.ConfigFile(mutate.ConfigMediaType(image, types.OCIConfigJSON), config(image, arch, version))
	if err != nil {
		return err
	}

	dir, err := os.MkdirTemp("", "kevy-image-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := writeLayout(dir, image, v1.Platform{OS: "linux", Architecture: arch}); err != nil {
		return err
	}
	var packed bytes.Buffer
	if err := pack(&packed, os.DirFS(dir)); err != nil {
		return err
	}
	return os.WriteFile(out, packed.Bytes(), 0o644)
}

// config returns how the image is run. The layers of image are those of the result.
func config(image v1.Image, arch, version string) *v1.ConfigFile {
	c, err := image.ConfigFile()
	if err != nil {
		panic(err) // the image was made in memory
	}
	c = c.DeepCopy()
	c.OS, c.Architecture = "linux", arch
	c.Config = v1.Config{
		User: fmt.Sprintf("%d:%[1]d", user),
		Env: []string{
			"PATH=/usr/local/bin",
			"KEVY_BIND=*", // clients come from outside of the container
			"KEVY_DIR=/data",
			"KEVY_SHUTDOWN_TIMEOUT=8", // Docker kills a container 10 seconds after its stop begins
		},
		Entrypoint:   []string{"/usr/local/bin/kevy"},
		WorkingDir:   "/data",
		Volumes:      map[string]struct{}{"/data": {}},
		ExposedPorts: map[string]struct{}{"6379/tcp": {}},
		StopSignal:   "SIGTERM",
		// The first answer ends the start period. Before it, the server loads its data.
		Healthcheck: &v1.HealthConfig{
			Test:     []string{"CMD", "/usr/local/bin/kevy", "ping"},
			Interval: 10 * time.Second, Timeout: 6 * time.Second, StartPeriod: time.Hour, Retries: 3,
		},
		Labels: map[string]string{
			"org.opencontainers.image.title":    "kevy",
			"org.opencontainers.image.version":  version,
			"org.opencontainers.image.source":   "https://github.com/kevydb/kevy",
			"org.opencontainers.image.licenses": "Apache-2.0",
		},
	}
	return c
}

// rootFiles returns the files of the image as a tar archive.
func rootFiles(binary, licenses string) ([]byte, error) {
	program, err := os.ReadFile(binary)
	if err != nil {
		return nil, err
	}
	notices, err := os.ReadFile(licenses)
	if err != nil {
		return nil, err
	}
	var authorities []byte
	for root := range bundle.Roots() {
		if root.Constraint == nil { // a PEM file can't express a constraint
			authorities = append(authorities, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate})...)
		}
	}

	var out bytes.Buffer
	w := tar.NewWriter(&out)
	for _, f := range []struct {
		name  string
		mode  int64
		owner int
		data  []byte
	}{
		{"data/", 0o700, user, nil},
		{"etc/", 0o755, 0, nil},
		{"etc/group", 0o644, 0, fmt.Appendf(nil, "root:x:0:\nkevy:x:%d:\n", user)},
		{"etc/passwd", 0o644, 0, fmt.Appendf(nil, "root:x:0:0::/:\nkevy:x:%d:%[1]d::/data:\n", user)},
		{"etc/ssl/", 0o755, 0, nil},
		{"etc/ssl/certs/", 0o755, 0, nil},
		{"etc/ssl/certs/ca-certificates.crt", 0o644, 0, authorities},
		{"tmp/", 0o1777, 0, nil},
		{"usr/", 0o755, 0, nil},
		{"usr/local/", 0o755, 0, nil},
		{"usr/local/bin/", 0o755, 0, nil},
		{"usr/local/bin/kevy", 0o755, 0, program},
		{"usr/share/", 0o755, 0, nil},
		{"usr/share/doc/", 0o755, 0, nil},
		{"usr/share/doc/kevy/", 0o755, 0, nil},
		{"usr/share/doc/kevy/copyright", 0o644, 0, notices},
	} {
		header := &tar.Header{
			Name: f.name, Mode: f.mode, Uid: f.owner, Gid: f.owner, Size: int64(len(f.data)), Typeflag: tar.TypeReg,
		}
		if f.data == nil {
			header.Typeflag = tar.TypeDir
		}
		if err := w.WriteHeader(header); err != nil {
			return nil, err
		}
		if _, err := w.Write(f.data); err != nil {
			return nil, err
		}
	}
	return out.Bytes(), w.Close()
}

// writeLayout writes the image into dir as an OCI image layout. Docker before version 25 reads the
// file manifest.json instead of the layout's index.
func writeLayout(dir string, image v1.Image, platform v1.Platform) error {
	at, err := layout.Write(dir, empty.Index)
	if err != nil {
		return err
	}
	if err := at.AppendImage(image, layout.WithPlatform(platform), layout.WithAnnotations(map[string]string{
		"org.opencontainers.image.ref.name": "latest",
		"io.containerd.image.name":          "docker.io/library/" + name,
	})); err != nil {
		return err
	}

	manifest, err := image.Manifest()
	if err != nil {
		return err
	}
	blob := func(h v1.Hash) string { return "blobs/" + h.Algorithm + "/" + h.Hex }
	entry := tarball.Descriptor{Config: blob(manifest.Config.Digest), RepoTags: []string{name}}
	for _, l := range manifest.Layers {
		entry.Layers = append(entry.Layers, blob(l.Digest))
	}
	text, err := json.Marshal(tarball.Manifest{entry})
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "manifest.json"), text, 0o600)
}

// pack writes all files into a tar archive, without their times and owners.
func pack(out io.Writer, files fs.FS) error {
	w := tar.NewWriter(out)
	err := fs.WalkDir(files, ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || path == "." {
			return err
		}
		if entry.IsDir() {
			return w.WriteHeader(&tar.Header{Name: path + "/", Mode: 0o755, Typeflag: tar.TypeDir})
		}
		data, err := fs.ReadFile(files, path)
		if err != nil {
			return err
		}
		if err := w.WriteHeader(&tar.Header{
			Name: path, Mode: 0o644, Size: int64(len(data)), Typeflag: tar.TypeReg,
		}); err != nil {
			return err
		}
		_, err = w.Write(data)
		return err
	})
	if err != nil {
		return err
	}
	return w.Close()
}
