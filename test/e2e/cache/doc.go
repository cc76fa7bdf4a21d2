// Package cache tests the cache libraries of all languages, as docs/guides/cache.md installs them.
//
// One judge drives them all. For each library a small program in testdata, the driver, makes a
// cache and obeys lines of three words. The judge is its loader too, so one clock times all reads,
// loads and writes:
//
//	judge                driver
//	get ID KEY           load ID -       if the cache calls the loader
//	loaded ID VALUE                      the value "error" makes the load fail
//	                     done ID VALUE
//	invalidate ID KEY    done ID -
package cache
