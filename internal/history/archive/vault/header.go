package vault

import (
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"filippo.io/age"
)

// The layout of a file: a header, and then chunks that each end with a tag.
const (
	headerBytes = 1024 // with the nonce that follows it
	plainChunk  = 64 << 10
	tagBytes    = 16
	storedChunk = plainChunk + tagBytes

	// What age itself puts into a header, by its specification.
	fixedBytes    = len("age-encryption.org/v1\n") + len("--- \n") + 43 + 16 // with the MAC and the nonce
	identityBytes = len("-> X25519 \n\n") + 2*43
)

const labelType = "kevy"

// StoredSize returns the size of the file for a plaintext.
func StoredSize(plain int64) int64 { return headerBytes + plain + max(chunksFor(plain), 1)*tagBytes }

// PlainSize reverses StoredSize. It returns 0 for a size that no whole file has.
func PlainSize(stored int64) int64 {
	payload := stored - headerBytes
	if plain := payload - (payload+storedChunk-1)/storedChunk*tagBytes; plain > 0 && StoredSize(plain) == stored {
		return plain
	}
	return 0
}

// chunksFor returns the number of chunks that have the first n bytes of a plaintext.
func chunksFor(n int64) int64 { return (n + plainChunk - 1) / plainChunk }

// chunkAt returns the position of a chunk in the file.
func chunkAt(number int64) int64 { return headerBytes + number*storedChunk }

func hashOf(name string) string {
	sum := sha256.Sum256([]byte(name))
	return base64.RawStdEncoding.EncodeToString(sum[:])
}

// label has the arguments of the stanza that the package comment describes.
type label []string

func newLabel(name string, size int64, identities int) label {
	l := label{hashOf(name), strconv.FormatInt(size, 10)}
	used := fixedBytes + identities*identityBytes + len("-> "+labelType+" "+strings.Join(l, " ")+" \n\n")
	return append(l, strings.Repeat("-", headerBytes-used))
}

// Wrap implements age.Recipient. The stanza has nothing of the file's key.
func (l label) Wrap([]byte) ([]*age.Stanza, error) {
	return []*age.Stanza{{Type: labelType, Args: l}}, nil
}

// Encrypt returns the file for an object with a name, whose size bytes come from plain.
func (k *Key) Encrypt(name string, plain io.Reader, size int64) (io.Reader, error) {
	identities, err := k.identities()
	if err != nil {
		return nil, err
	}
	var recipients []age.Recipient
	for _, identity := range identities {
		recipients = append(recipients, identity.Recipient())
	}
	return age.EncryptReader(plain, append(recipients, newLabel(name, size, len(identities)))...)
}

// header is the header of a file that a key has opened.
type header struct {
	bytes   []byte
	size    int64 // of the plaintext
	fileKey age.Identity
}

// labelReader is the identities of a key as one. It notes the label of the header that it sees.
type labelReader struct {
	identities []*age.X25519Identity
	label      label
}

// Unwrap implements age.Identity.
func (r *labelReader) Unwrap(stanzas []*age.Stanza) ([]byte, error) {
	for _, s := range stanzas {
		if s.Type == labelType {
			r.label = s.Args
		}
	}
	for _, identity := range r.identities {
		if fileKey, err := identity.Unwrap(stanzas); !errors.Is(err, age.ErrIncorrectIdentity) {
			return fileKey, err
		}
	}
	return nil, age.ErrIncorrectIdentity
}

// readHeader reads the header of a file, and checks that it is that of the object with a name.
func (k *Key) readHeader(name string, file io.Reader) (*header, error) {
	identities, err := k.identities()
	if err != nil {
		return nil, err
	}
	h, r := &header{bytes: make([]byte, headerBytes)}, &labelReader{identities: identities}
	if _, err := io.ReadFull(file, h.bytes); err != nil {
		return nil, fmt.Errorf("its header is cut: %w", err)
	}

	fileKey, err := age.DecryptHeader(h.bytes, r)
	switch {
	case errors.Is(err, age.ErrIncorrectIdentity):
		return nil, fmt.Errorf("%w: %s has the wrong key for %s: add the key with which that was written",
			ErrKey, k.path, name)
	case err != nil: // age would quote the bytes, which may be a plain archive's values
		return nil, errors.New("it has no valid age header")
	case len(r.label) < 2 || r.label[0] != hashOf(name):
		return nil, errors.New("it was written as another object")
	}
	size, err := strconv.ParseUint(r.label[1], 10, 56)
	h.size, h.fileKey = int64(size), age.NewInjectedFileKeyIdentity(fileKey)
	return h, err
}
