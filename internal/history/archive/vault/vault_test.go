package vault

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/log"
)

func newSecret(t *testing.T) string {
	text, err := Generate(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	return strings.Split(text, "\n")[1]
}

func keyOf(t *testing.T, text string) *Key {
	path := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return KeyFile(path)
}

// stored is a file that counts its requests.
type stored struct {
	bytes    []byte
	requests int
}

func encrypt(t *testing.T, k *Key, name string, size int64) (plain []byte, file *stored) {
	plain, file = make([]byte, size), new(stored)
	_, _ = rand.NewChaCha8([32]byte{}).Read(plain)
	r, err := k.Encrypt(name, bytes.NewReader(plain), size)
	if err == nil {
		file.bytes, err = io.ReadAll(r)
	}
	if n := int64(len(file.bytes)); err != nil || n != StoredSize(size) || PlainSize(n) != size {
		t.Fatalf("%d bytes become %d, want %d: %v", size, n, StoredSize(size), err)
	}
	return plain, file
}

func rangeOf(b []byte, off, size int64) []byte {
	if b = b[min(off, int64(len(b))):]; size < 0 {
		return b
	}
	return b[:min(size, int64(len(b)))]
}

func (s *stored) read(f *File, off, size int64) ([]byte, error) {
	r, err := f.Open(func(off, size int64) (io.ReadCloser, error) {
		s.requests++
		return io.NopCloser(bytes.NewReader(rangeOf(s.bytes, off, size))), nil
	}, off, size)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return io.ReadAll(r)
}

// TestRanges reads around the ends of chunks and files, with each number of identities.
func TestRanges(t *testing.T) {
	edges := []int64{0, 1, plainChunk - 1, plainChunk, plainChunk + 1, 2 * plainChunk, 3*plainChunk + 7, 4 * plainChunk}
	var secrets []string
	for _, length := range edges[:mostIdentities] {
		secrets = append(secrets, newSecret(t))
		plain, file := encrypt(t, keyOf(t, strings.Join(secrets, "\n")), "a", length)
		f, reads := keyOf(t, secrets[len(secrets)/2]).File("a"), 0
		for _, off := range slices.Backward(edges) {
			for _, size := range []int64{-1, 1, plainChunk, 2*plainChunk + 1} {
				reads++
				if got, err := file.read(f, off, size); err != nil || !bytes.Equal(got, rangeOf(plain, off, size)) {
					t.Fatalf("%d bytes at %d of %d: %d bytes, %v", size, off, length, len(got), err)
				}
			}
		}
		if file.requests > reads+2 {
			t.Errorf("%d reads of %d bytes make %d requests", reads, length, file.requests)
		}
	}
}

func TestDamageAndWrongKey(t *testing.T) {
	key := keyOf(t, newSecret(t))
	_, good := encrypt(t, key, "a", 3*plainChunk)
	_, other := encrypt(t, key, "b", 3*plainChunk)
	flipped := func(at int64) []byte {
		b := bytes.Clone(good.bytes)
		b[at] ^= 1
		return b
	}
	for _, off := range []int64{0, plainChunk} {
		for name, b := range map[string][]byte{
			"label": flipped(500), "chunk": flipped(chunkAt(1)), "empty": nil, "exchanged": other.bytes,
			"cut at a chunk": good.bytes[:chunkAt(2)], "longer": append(bytes.Clone(good.bytes), 0),
		} {
			if _, err := (&stored{bytes: b}).read(key.File("a"), off, -1); !errors.Is(err, log.ErrCorrupt) {
				t.Errorf("%s, from %d: %v", name, off, err)
			}
		}

		_, err := good.read(keyOf(t, newSecret(t)).File("a"), off, -1)
		if !errors.Is(err, ErrKey) || errors.Is(err, log.ErrCorrupt) {
			t.Errorf("a wrong key: %v", err)
		}
		_, err = key.File("a").Open(func(int64, int64) (io.ReadCloser, error) { return nil, io.ErrClosedPipe }, off, -1)
		if !errors.Is(err, io.ErrClosedPipe) || errors.Is(err, log.ErrCorrupt) {
			t.Errorf("a failed download: %v", err)
		}
	}
}

func TestChangedHeaderIsNoWrongKey(t *testing.T) {
	key := keyOf(t, newSecret(t))
	_, good := encrypt(t, key, "a", 10)
	for at := range headerBytes {
		bad := &stored{bytes: bytes.Clone(good.bytes)}
		bad.bytes[at] ^= 1
		if _, err := bad.read(key.File("a"), 0, -1); !errors.Is(err, log.ErrCorrupt) || errors.Is(err, ErrKey) {
			t.Errorf("byte %d: %v", at, err)
		}
	}
}

func TestKeyFiles(t *testing.T) {
	secret := newSecret(t)
	for text, want := range map[string]string{
		"K": "<nil>", "# old\r\nK\r\n\r\n# new\r\nK\r\n": "<nil>", "\ufeff  K\t# ours\n": "<nil>", "K# joined\nK": "<nil>",
		"": "0 keys", strings.Repeat("K\n", 9): "9 keys", "\nKK": "line 2 is a key that is cut", "\xff\xfeK": "UTF-16",
		"age1qqq": "public key", `key="K"`: "does not begin", strings.Repeat("K", 1000): "64 KiB",
	} {
		got := fmt.Sprint(keyOf(t, strings.ReplaceAll(text, "K", secret)).Check())
		if !strings.Contains(got, want) || strings.Contains(got, secret[20:30]) {
			t.Errorf("%.40q: %s, want %s", text, got, want)
		}
	}
	if err := KeyFile(secret).Check(); err == nil || strings.Contains(err.Error(), secret) {
		t.Errorf("the key in place of its file: %v", err)
	}
}

// TestMemoryOfALargeObject: neither direction holds more than a few chunks.
func TestMemoryOfALargeObject(t *testing.T) {
	const size = 32 << 20
	key := keyOf(t, newSecret(t))
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	r, err := key.File("a").Open(func(int64, int64) (io.ReadCloser, error) {
		file, err := key.Encrypt("a", io.LimitReader(rand.NewChaCha8([32]byte{}), size), size)
		return io.NopCloser(file), err
	}, 0, -1)
	if err != nil {
		t.Fatal(err)
	}
	n, err := io.Copy(io.Discard, r)
	runtime.ReadMemStats(&after)
	if allocated := after.TotalAlloc - before.TotalAlloc; n != size || err != nil || allocated > size/16 {
		t.Errorf("%d bytes, %v, with %d allocated", n, err, allocated)
	}
}
