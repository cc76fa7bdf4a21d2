package log

// The formats that the setting data-format and INFO name. They are versions of the manifest, which
// say what the frames of a directory may have: see manifest.go.
const (
	// Format is the newest format. Its frames name their commands.
	Format = commandsVersion
	// OldFormat stands for all formats before Format.
	OldFormat = markersVersion
)

// raise makes the manifest allow what a version has added. Each version allows what the versions
// before it allow, except markers: readers need not look for them in a directory that never had
// one.
func (m *manifest) raise(version int) {
	markers := m.hasMarkers() || version == markersVersion
	m.Version = max(m.Version, version)
	m.Markers = markers && m.Version > markersVersion
}

func (m *manifest) hasMarkers() bool { return m.Version == markersVersion || m.Markers }

// HasDatabases reports whether the directory may have keys in other databases than 0.
func (d *Dir) HasDatabases() bool { return d.version.Load() >= databasesVersion }

// AllowDatabases makes the directory one that may have keys in other databases than 0. It changes
// the manifest durably the first time, and then does nothing. Call it before the first frame of
// another database is appended, and before a snapshot set with keys of one is published.
func (d *Dir) AllowDatabases() error { return d.raiseVersion(databasesVersion) }

// HasAuthors reports whether the directory may have frames that name their author.
func (d *Dir) HasAuthors() bool { return d.version.Load() >= authorsVersion }

// AllowAuthors lets the directory have frames that name their author. It changes the manifest
// durably the first time, and then does nothing. Call it before the first such frame is appended.
func (d *Dir) AllowAuthors() error { return d.raiseVersion(authorsVersion) }

// HasMarkers reports whether the directory may have the markers of a cluster.
func (d *Dir) HasMarkers() bool { return d.markers.Load() }

// AllowMarkers lets the directory have markers and frames of the cause ByMove. It changes the
// manifest durably the first time, and then does nothing. Call it before the first marker is
// appended, and before a snapshot set with a marker is published.
func (d *Dir) AllowMarkers() error { return d.raiseVersion(markersVersion) }

// HasCommands reports whether the directory may have frames for which Frame.NeedsCommands is true.
func (d *Dir) HasCommands() bool { return d.version.Load() >= commandsVersion }

// AllowCommands lets the directory have frames with a command, attachments or a link. It changes
// the manifest durably the first time, and then does nothing. Call it before the first such frame
// is appended.
func (d *Dir) AllowCommands() error { return d.raiseVersion(commandsVersion) }

// raiseVersion makes the manifest allow what a version has added, durably.
func (d *Dir) raiseVersion(version int) error {
	if d.version.Load() >= int64(version) && (version != markersVersion || d.HasMarkers()) {
		return nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.writable(); err != nil {
		return err
	}
	m := d.man.clone()
	m.raise(version)
	return d.publish(m)
}
