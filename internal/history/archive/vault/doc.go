// Package vault turns the objects of an archive into age files (https://age-encryption.org/v1),
// and reads them back, whole or in ranges. All cryptography is that of filippo.io/age.
//
// # The label
//
// Beside one stanza for each identity, a header has a stanza that other programs skip:
//
//	-> kevy HASH SIZE SUM PADDING
//
// HASH is the SHA-256 of the object's name in base64, and SIZE that of the plaintext. The header's
// MAC covers both. So a reader of any range notices that two objects were exchanged, and knows
// where the file ends without asking the store. PADDING gives every header the same length, however
// many identities there were at its time. So a listing tells the size of each plaintext.
//
// SUM is a CRC32 of the other stanzas. The MAC can't be checked without a key that fits, so only
// SUM tells a damaged stanza from one for another key. Older versions write no SUM, and skip it.
//
// # Who can write
//
// age does not authenticate the sender: the public key is enough to encrypt. So kevy never shows
// or stores the public key.
package vault
