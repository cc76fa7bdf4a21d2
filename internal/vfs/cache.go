package vfs

// CacheReleaser is a File whose pages the system keeps in a cache.
type CacheReleaser interface {
	// ReleaseCache tells the system that the bytes [off, off+n) will not be read soon. It changes no
	// content and promises nothing.
	ReleaseCache(off, n int64)
}

// ReleaseCache calls f's ReleaseCache, if f has one.
func ReleaseCache(f File, off, n int64) {
	if r, ok := f.(CacheReleaser); ok && n > 0 {
		r.ReleaseCache(off, n)
	}
}

// ReleaseCache implements CacheReleaser.
func (o osFile) ReleaseCache(off, n int64) { releaseCache(o.f, off, n) }
