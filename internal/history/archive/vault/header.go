package vault

import (
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"hash/crc32"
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

// sumOf returns the checksum of the stanzas for the identities, as the label has it.
func sumOf(stanzas []*age.Stanza) string {
	sum := crc32.NewIEEE()
	for _, s := range stanzas {
		if s.Type != labelType {
			fmt.Fprintln(sum, s.Type, s.Args, s.Body)
		}
	}
	return fmt.Sprintf("%08x", sum.Sum32())
}

// The arguments of the label, which the package comment describes.
const (
	labelHash = iota
	labelSize
	labelSum // the padding, in a file without a checksum
	labelPadding
)

// labelWriter is the identities of a key as one recipient. It adds the label of an object.
type labelWriter struct {
	identities []*age.X25519Identity
	name       string
	size       int64
}

// Wrap implements age.Recipient. The label has nothing of the file's key.
func (w labelWriter) Wrap(fileKey []byte) (all []*age.Stanza, err error) {
	for _, identity := range w.identities {
		stanzas, err := identity.Recipient().Wrap(fileKey)
		if err != nil {
			return nil, err
		}
		all = append(all, stanzas...)
	}
	label := []string{hashOf(w.name), strconv.FormatInt(w.size, 10), sumOf(all)}
	used := fixedBytes + len(all)*identityBytes + len("-> "+labelType+" "+strings.Join(label, " ")+" \n\n")
	return append(all, &age.Stanza{Type: labelType, Args: append(label, strings.Repeat("-", headerBytes-used))}), nil
}

// Encrypt returns the file for an object with a name, whose size bytes come from plain.
func (k *Key) Encrypt(name string, plain io.Reader, size int64) (io.Reader, error) {
	identities, err := k.identities()
	if err != nil {
		return nil, err
	}
	return age.EncryptReader(plain, labelWriter{identities, name, size})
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
	label      []string
	sum        string // of the other stanzas
}

// Unwrap implements age.Identity.
func (r *labelReader) Unwrap(stanzas []*age.Stanza) ([]byte, error) {
	r.sum = sumOf(stanzas)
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
		return nil, k.whyNoIdentityFits(name, r)
	case err != nil: // age would quote the bytes, which may be a plain archive's values
		return nil, errors.New("it has no valid age header")
	case len(r.label) <= labelSize || r.label[labelHash] != hashOf(name):
		return nil, errors.New("it was written as another object")
	}
	size, err := strconv.ParseUint(r.label[labelSize], 10, 56)
	h.size, h.fileKey = int64(size), age.NewInjectedFileKeyIdentity(fileKey)
	return h, err
}

// whyNoIdentityFits tells a wrong key from damage. To age, a changed byte in the stanza of our
// identity makes it the stanza of another one.
func (k *Key) whyNoIdentityFits(name string, r *labelReader) error {
	wrong := fmt.Errorf("%w: %s has the wrong key for %s: add the key with which that was written", ErrKey, k.path, name)
	switch {
	case len(r.label) == labelPadding:
		return fmt.Errorf("%w. If there is no other key, the object's header is damaged", wrong)
	case len(r.label) > labelPadding && r.label[labelSum] == r.sum:
		return wrong
	}
	return errors.New("its header has a wrong checksum")
}
