// Package sharedusers gives all nodes of a replica group or a cluster one set of ACL users. It is
// the setting cluster-share-users.
//
// # Where the users are
//
// One key in etcd has the set, as the lines of ACL LIST. These have hashes, and no passwords. Each
// node keeps a copy in its data directory, which at a start wins over the configuration and the ACL
// file. A set has an id, made when sharing starts, and a serial that rises with each change.
//
// # A change
//
// Any node makes a change with one compare-and-swap (CAS), and then sends the set to all nodes. It
// answers OK when all have stored it. Before the CAS it asks each node for its login, and refuses
// users that would not let one in. The set keeps these logins, for the nodes that are down.
//
// # A node that has missed a change
//
// A node watches the key, and reads it every few seconds. It also holds data commands until it has
// asked etcd or its primary: after its start, whenever it begins to serve writes or redirects
// again, and whenever it connects to a primary. If neither answers, it keeps its stored users. A
// node that has never had an answer and has no stored users keeps waiting.
//
// # Start and end
//
// Sharing starts when all nodes answer, have the setting, and have equal users. While a node lacks
// the setting or has other users, a change concerns only its node, so that an administrator can
// make the users equal. Such a change first writes the key. So a start that has compared the users
// before the change loses its CAS.
//
// Sharing ends when all nodes run without the setting. To replace a lost password, restart all
// nodes without the setting.
//
// # When etcd loses the set
//
// A node writes its set back if etcd has an older one of the same id. If etcd has none, the nodes
// pass the newest set on, and start again by the usual rule. Changes are refused until then.
//
//	set.go      the set, in etcd and on disk
//	sharer.go   the Sharer, and when it holds commands
//	refresh.go  taking the newest set; the start and the end of sharing
//	change.go   the commands that change users
//	aclfile.go  ACL SAVE, on all nodes
//	status.go   where the settings and the shared users disagree
//	login.go    what keeps the nodes from locking each other out
//	nodes.go    which nodes there are, and the questions between them
package sharedusers
