// Package search finds the frames of a prefix in the log, once for all consumers.
//
// An Index has a posting list for each prefix and database that a consumer has asked for: a Roaring
// bitmap of the offsets that match. Nobody scans for the index alone. A Reader that comes to frames
// that the index does not cover reads them as it would anyway, and records the matches of all
// prefixes. Those who follow jump from match to match. The feed's tailer records new frames too.
//
// Prefixes are numbered as they arrive. So one number says for which of them a range was searched,
// and a range without matches takes no memory for each prefix.
//
// A Reader that wants only the names of keys leaves its frames in the index, without their values.
// The next one reads no file for them, so a name costs it the same for any size of value.
//
// The index is a cache: what it has dropped is read again. It takes about 16 MB at most, and 8 MB
// more for names. It holds no values.
//
// Sealed segments are sorted by key. A lone consumer uses that order, which is much cheaper than
// decompressing all frames for the index. A crowd shares one pass over them.
//
// A client that times out must not begin a long search again and again, even if the lists can't
// hold all that the search has passed. So a Reader also leaves a bookmark where it has got to.
package search
