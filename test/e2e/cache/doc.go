// Package cache tests the cache libraries of all languages, as docs/guides/cache.md installs them.
//
// One judge drives them all. For each library a small program in testdata, the driver, makes a
// cache and obeys lines of three words. The judge is its loader too, so one clock times all reads,
// loads and writes:
//
//	judge                driver
//	get ID KEY           load ID KEY     if the cache calls the loader
//	many ID KEYS         load ID KEYS    keys and values are joined by commas
//	loaded ID VALUES                     the value "error" makes the load fail
//	                     done ID VALUES
//	invalidate ID KEY    done ID -
//	fork ID -            done ID -       only under gevent; the child lives for a second
package cache
