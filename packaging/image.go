//go:build ignore

// This program writes a container image of kevy into a file that docker load and podman load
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
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"golang.org/x/crypto/x509roots/fallback/bundle"
)

// user is the user and group of the process. The images of Redis and Valkey use the same number, so
// kevy import can read their volumes.
const user = 999

// content is all that makes an image.
type content struct {
	name   string          // after the image has been loaded
	files  map[string]file // by path; that of a directory ends with "/"
	config v1.Config
}

// file is a regular file, a directory or a symbolic link.
type file struct {
	mode  int64
	owner int
	data  []byte
	link  string
}

func main() {
	binary := flag.String("binary", "", "path of a static kevy for Linux")
	licenses := flag.String("licenses", "", "path of the licenses of kevy and its libraries")
	arch := flag.String("arch", "amd64", "its architecture, as Go calls it")
	version := flag.String("version", "", "its version")
	out := flag.String("out", "", "file to write")
	busybox := flag.String("dropin", "", "write the drop-in image, with the shell in this folder of busybox.sh")
	flag.Parse()

	c, err := plainImage(*binary, *licenses, *version)
	if err == nil && *busybox != "" {
		err = c.makeDropIn(*busybox)
	}
	if err == nil {
		err = c.write(*out, *arch)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "image:", err)
		os.Exit(1)
	}
}

// write writes the image into the file out.
func (c *content) write(out, arch string) error {
	files, err := c.layer()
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

	config, err := image.ConfigFile()
	if err != nil {
		return err
	}
	config = config.DeepCopy()
	config.OS, config.Architecture = "linux", arch
	config.Config = c.config
	image, err = mutate.ConfigFile(mutate.ConfigMediaType(image, types.OCIConfigJSON), config)
	if err != nil {
		return err
	}

	dir, err := os.MkdirTemp("", "kevy-image-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := writeLayout(dir, c.name, image, v1.Platform{OS: "linux", Architecture: arch}); err != nil {
		return err
	}
	var packed bytes.Buffer
	if err := pack(&packed, os.DirFS(dir)); err != nil {
		return err
	}
	return os.WriteFile(out, packed.Bytes(), 0o644)
}

// plainConfig returns how the plain image is run.
func plainConfig(version string) v1.Config {
	return v1.Config{
		User: fmt.Sprintf("%d:%[1]d", user),
		Env: []string{
			"PATH=/usr/local/bin",
			"KEVY_BIND=*", // clients come from outside of the container
			"KEVY_DIR=/data",
			"KEVY_SHUTDOWN_TIMEOUT=8", // Docker kills a container after 10 seconds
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
			"org.opencontainers.image.licenses": "Apache-2.0 AND MPL-2.0",
		},
	}
}

// plainImage returns the image that has only kevy.
func plainImage(binary, licenses, version string) (*content, error) {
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

	c := &content{name: "kevy:latest", config: plainConfig(version), files: map[string]file{
		"data/":                             {mode: 0o700, owner: user},
		"tmp/":                              {mode: 0o1777},
		"etc/ssl/certs/ca-certificates.crt": {mode: 0o644, data: authorities},
		"usr/local/bin/kevy":                {mode: 0o755, data: program},
		"usr/share/doc/kevy/copyright":      {mode: 0o644, data: notices},
	}}
	c.addUsers("kevy")
	return c, nil
}

// addUsers writes the files that give these names to the user and the group of the process.
func (c *content) addUsers(names ...string) {
	users, groups := []byte("root:x:0:0::/:\n"), []byte("root:x:0:\n")
	for _, name := range names {
		users = fmt.Appendf(users, "%s:x:%d:%[2]d::/data:\n", name, user)
		groups = fmt.Appendf(groups, "%s:x:%d:\n", name, user)
	}
	c.files["etc/passwd"] = file{mode: 0o644, data: users}
	c.files["etc/group"] = file{mode: 0o644, data: groups}
}

// layer returns the files of the image and their parent directories as a tar archive.
func (c *content) layer() ([]byte, error) {
	all := map[string]file{}
	for name := range c.files {
		for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
			all[dir+"/"] = file{mode: 0o755}
		}
	}
	maps.Copy(all, c.files)

	var out bytes.Buffer
	w := tar.NewWriter(&out)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		f := all[name]
		header := &tar.Header{
			Name: name, Mode: f.mode, Uid: f.owner, Gid: f.owner, Size: int64(len(f.data)), Typeflag: tar.TypeReg,
		}
		switch {
		case strings.HasSuffix(name, "/"):
			header.Typeflag = tar.TypeDir
		case f.link != "":
			header.Typeflag, header.Linkname = tar.TypeSymlink, f.link
		}
		if err := w.WriteHeader(header); err != nil {
			return nil, err
		}
		if _, err := w.Write(f.data); err != nil {
			return nil, err
		}
	}
	err := w.Close() // it writes the last file's padding and the end of the archive
	return out.Bytes(), err
}

// writeLayout writes the image into dir as an OCI image layout. Docker before version 25 reads the
// file manifest.json instead of the layout's index.
func writeLayout(dir, name string, image v1.Image, platform v1.Platform) error {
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
