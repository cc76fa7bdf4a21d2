// Package oldvalues tests feed-old-values and FEED.FOLLOW WITHOLD on whole servers.
package oldvalues
