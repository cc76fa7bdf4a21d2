package archive

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/kevydb/kevy/internal/base/dataformat"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
)

const (
	manifestName = "ARCHIVE"
	// manifestVersion is the lowest version that is written. Package dataformat has the versions that
	// the features of frames need.
	manifestVersion = 2
	// forgottenVersion is the version of manifests with a record of PAST.FORGET. An older kevy would
	// drop that record, and with it the knowledge that objects are still to be deleted.
	forgottenVersion = 5
	maxManifest      = 256 << 20
)

var (
	// ErrCorrupt is the class of errors for damaged or missing objects. It is the same as that of
	// the log, so that tools can treat damage alike.
	ErrCorrupt = log.ErrCorrupt
	// ErrVersion is the class of errors for archives that a newer kevy version has written.
	ErrVersion = log.ErrVersion
)

// manifest is the content of the object ARCHIVE, the head. An object that neither it nor its pages
// name is not part of the archive. A manifest without histories says that an archive was begun
// here.
type manifest struct {
	Version int `json:"version"`
	// Current is the id of the history that is read by default.
	Current   int       `json:"current"`
	Histories []history `json:"histories"` // in the order of their ids
	Retired   []retired `json:"retired,omitempty"`
	// LockMS is the age up to which no writer may remove a moment: the longest archive-lock-time.
	LockMS int64 `json:"lock_ms,omitempty"`
}

// oldManifest is the manifest of version 1, which has one history.
type oldManifest struct {
	history
	Retired []retired `json:"retired,omitempty"`
}

// retired is an object that the archive does not need. The object is deleted after a delay, because
// a reader may still use an earlier manifest that names it.
type retired struct {
	Name string `json:"name"`
	AtMS int64  `json:"at_ms"`
	// Page is set if the object is a page. All that is within its span is retired too.
	Page *pageRef `json:"page,omitempty"`
}

// at returns the history with an id, or nil if there is none.
func (m *manifest) at(id int) *history {
	for i := range m.Histories {
		if m.Histories[i].ID == id {
			return &m.Histories[i]
		}
	}
	return nil
}

// nextID returns an id for a new history. It is greater than all existing ones.
func (m *manifest) nextID() int {
	id := 1
	for i := range m.Histories {
		id = max(id, m.Histories[i].ID+1)
	}
	return id
}

// with returns a copy of the manifest with the history h, in the place of the history with the same
// id.
func (m *manifest) with(h *history) *manifest {
	c := &manifest{Current: m.Current, Histories: slices.Clone(m.Histories), Retired: slices.Clone(m.Retired)}
	if old := c.at(h.ID); old != nil {
		*old = *h
	} else {
		c.Histories = append(c.Histories, *h)
	}
	return c
}

// without returns a copy of the manifest without the history h, whose objects are retired.
func (m *manifest) without(h *history, nowMS int64) *manifest {
	c := m.with(h)
	c.Histories = slices.DeleteFunc(c.Histories, func(x history) bool { return x.ID == h.ID })
	c.retire(nowMS, h.objects())
	c.Retired = append(c.Retired, retiredPages(h.Pages, nowMS)...)
	return c
}

// withRest returns a copy of the manifest with what is left of the history h. The other objects of
// h are retired.
func (m *manifest) withRest(h, rest *history, nowMS int64) *manifest {
	c := m.with(rest)
	c.Retired = append(c.Retired, retiredPages(h.Pages.within(rest.paged().before()), nowMS)...)
	c.retire(nowMS, h.objects())
	return c
}

func retiredPages(refs pageRefs, atMS int64) (list []retired) {
	for _, r := range refs {
		list = append(list, retired{r.Name, atMS, &r})
	}
	return list
}

// pages returns the references in the head, including retired ones.
func (m *manifest) pages() (refs pageRefs) {
	for i := range m.Histories {
		refs = append(refs, m.Histories[i].Pages...)
	}
	for _, r := range m.Retired {
		if r.Page != nil {
			refs = append(refs, *r.Page)
		}
	}
	return refs
}

// live returns the names of the sets and segments in the head.
func (m *manifest) live() map[string]bool {
	known := map[string]bool{manifestName: true}
	for _, o := range m.objects() {
		known[o.Name] = true
	}
	return known
}

// objects returns the objects of all histories, without their pages. A shared object appears
// several times.
func (m *manifest) objects() (all []object) {
	for i := range m.Histories {
		all = append(all, m.Histories[i].objects()...)
	}
	return all
}

// names returns the names of the sets and segments in the head, and of retired objects.
func (m *manifest) names() map[string]bool {
	known := m.live()
	for _, r := range m.Retired {
		known[r.Name] = true
	}
	return known
}

// hasShared reports whether the manifest still names all objects that a new history h shares with
// older ones. Another writer may have removed those that it does not name.
func (m *manifest) hasShared(p *pager, h *history) bool {
	needs, objects := p.needs(m), h.objects()
	for _, r := range h.Pages {
		objects = append(objects, r.object)
	}
	return !slices.ContainsFunc(objects, func(o object) bool {
		_, from, _ := splitName(o.Name)
		return from.history != h.ID && !needs(o.Name)
	})
}

// retire adds objects that a history no longer uses to the retired ones. It skips objects that
// another history has in the head. Pages are searched only before an object is deleted.
func (m *manifest) retire(nowMS int64, objects []object) {
	live, listed := m.live(), make(map[string]bool)
	for _, r := range m.Retired {
		listed[r.Name] = true
	}
	for _, o := range objects {
		if !live[o.Name] && !listed[o.Name] {
			m.Retired = append(m.Retired, retired{Name: o.Name, AtMS: nowMS})
		}
	}
}

// validate returns an error if the manifest contradicts itself. It is called before writing and
// after reading.
func (m *manifest) validate() error {
	// Retention deletes what a manifest names, so a name must not point outside of the archive.
	for name := range m.names() {
		if !ours.MatchString(name) {
			return fmt.Errorf("%w: %q is no name of an object", ErrCorrupt, name)
		}
	}
	for _, r := range m.Retired {
		if r.Page != nil && (r.Page.Name != r.Name || len(r.Page.Span) <= firstShard) {
			return fmt.Errorf("%w: the retired page %q is incomplete", ErrCorrupt, r.Name)
		}
	}
	last := 0
	for i := range m.Histories {
		h := &m.Histories[i]
		if h.ID <= last {
			return fmt.Errorf("%w: history %d after %d", ErrCorrupt, h.ID, last)
		}
		last = h.ID
		if err := h.validate(); err != nil {
			return fmt.Errorf("%w: history %d: %w", ErrCorrupt, h.ID, err)
		}
	}
	if len(m.Histories) > 0 && m.at(m.Current) == nil {
		return fmt.Errorf("%w: the current history is %d, which is not there", ErrCorrupt, m.Current)
	}
	return nil
}

// encode returns the manifest as JSON with a checksum. It fails if the result is too long to read.
func (m *manifest) encode() ([]byte, error) {
	// Use the lowest version that fits, so that older kevy versions read as many archives as possible.
	m.Version = manifestVersion
	for i := range m.Histories {
		h := &m.Histories[i]
		m.Version = max(m.Version, h.features().Latest().Archive)
		if h.Forgotten != nil {
			m.Version = max(m.Version, forgottenVersion)
		}
	}
	if m.pages() != nil { // they may outlast their history
		m.Version = max(m.Version, dataformat.Pages.Latest().Archive)
	}
	if err := m.validate(); err != nil {
		return nil, err
	}

	b, err := json.Marshal(m)
	if err != nil {
		return nil, err
	}
	if b = vfs.AddChecksum(append(b, '\n')); len(b) > maxManifest {
		return nil, fmt.Errorf("%s would have %d bytes, and at most %d can be read: begin another archive with archive-url",
			manifestName, len(b), maxManifest)
	}
	return b, nil
}

// decodeManifest decodes and checks a manifest of any version.
func decodeManifest(b []byte) (*manifest, error) {
	// Look at the version before the checksum: a newer format must not be reported as damage.
	doc, whole := vfs.CutChecksum(b)
	var v struct{ Version int }
	newest := dataformat.All().Latest().Archive
	if err := json.Unmarshal(doc, &v); err == nil && v.Version > newest {
		if v.Version == envelopeVersion {
			return nil, errEncrypted
		}
		return nil, fmt.Errorf("%w: archive version %d, newest known is %d", ErrVersion, v.Version, newest)
	}
	if !whole {
		return nil, fmt.Errorf("%w: wrong checksum", ErrCorrupt)
	}
	if v.Version == 1 {
		return decodeOld(doc)
	}
	m := &manifest{}
	if err := json.Unmarshal(doc, m); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrCorrupt, err)
	}

	// The description of a snapshot set is also JSON with a checksum. In the manifest's place it would
	// decode as an empty archive, whose objects sweep would delete.
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(doc, &fields); err != nil || fields["histories"] == nil {
		return nil, fmt.Errorf("%w: this object is no list of histories", ErrCorrupt)
	}
	return m, m.validate()
}

// decodeOld decodes a manifest of version 1. Its history becomes the first one.
func decodeOld(doc []byte) (*manifest, error) {
	var old oldManifest
	if err := json.Unmarshal(doc, &old); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrCorrupt, err)
	}
	m := &manifest{Version: 1, Retired: old.Retired}
	if h := &old.history; len(h.Shards) > 0 || len(h.Sets) > 0 {
		h.ID, h.Unproven = 1, true
		m.Current, m.Histories = 1, []history{*h}
	}
	return m, m.validate()
}

// readManifest reads the manifest. It returns nil without an error if the store says that the
// object does not exist.
func readManifest(ctx context.Context, s Store) (*manifest, error) {
	b, _, err := s.Load(ctx, manifestName, maxManifest)
	if err != nil || b == nil {
		return nil, err
	}
	return decodeFrom(s, b)
}

// decodeFrom decodes a manifest, and names the store in an error.
func decodeFrom(s Store, b []byte) (*manifest, error) {
	m, err := decodeManifest(b)
	if errors.Is(err, ErrCorrupt) {
		err = fmt.Errorf("%w (%s)", err, remedy)
	}
	if err != nil {
		return nil, fmt.Errorf("%s/%s: %w", s, manifestName, err)
	}
	return m, nil
}

// loadManifest does the same as readManifest, and also returns the object's version.
func loadManifest(ctx context.Context, s Store) (*manifest, string, error) {
	b, version, err := s.Load(ctx, manifestName, maxManifest)
	if err != nil || version == "" {
		return nil, "", err
	}
	m, err := decodeFrom(s, b)
	return m, version, err
}

// swapManifest replaces the manifest if its version is still was, and checks the new one.
// Otherwise it returns ErrChanged.
func swapManifest(ctx context.Context, s Store, m *manifest, was string) (version string, err error) {
	b, err := m.encode()
	if err != nil {
		return "", err
	}
	if version, err = s.Swap(ctx, manifestName, b, was); err != nil {
		return "", err
	}
	if s.Verifies(ctx, 0) { // Swap sends any size as it sends the smallest
		return version, nil
	}

	got, now, err := s.Load(ctx, manifestName, maxManifest)
	if err != nil {
		return "", err
	}
	// Another version means that a second writer has replaced the manifest already, which is no
	// damage.
	if now == version && !bytes.Equal(got, b) {
		return "", fmt.Errorf("%w: %s/%s is not what was just written", ErrCorrupt, s, manifestName)
	}
	return version, nil
}
