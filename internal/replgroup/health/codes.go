package health

// Code names a kind of problem, for programs. A released code keeps its name and its meaning. Each
// has a row in docs/reference/troubleshooting.md.
type Code string

// Why a group takes no writes.
const (
	Starting           Code = "starting"
	Failover           Code = "failover"
	NoSuccessor        Code = "no-successor"
	PrimaryUnreachable Code = "primary-unreachable"
	TooFewNodes        Code = "too-few-nodes"
	TooFewInSync       Code = "too-few-in-sync"
	NoLease            Code = "no-lease"
	NoCommits          Code = "no-commits"
	ScriptBusy         Code = "script-busy"
	WritesRefused      Code = "writes-refused"
)

// What is wrong with one node.
const (
	NodeDown        Code = "node-down"
	NodeRefuses     Code = "node-refuses"
	NodeBehind      Code = "node-behind"
	NodeSlow        Code = "node-slow"
	NodeStuck       Code = "node-stuck"
	DiskFull        Code = "disk-full"
	LogFailed       Code = "log-failed"
	ClockSkew       Code = "clock-skew"
	SettingsDiffer  Code = "settings-differ"
	UsersDiffer     Code = "users-differ"
	UsersNotShared  Code = "users-not-shared"
	CopiedDirectory Code = "copied-directory"
	UpgradeNeeded   Code = "upgrade-needed"
	Unclassified    Code = "unclassified" // from a node whose version has no codes
)

// What is wrong with a node's TLS.
const (
	CertificateExpiring Code = "certificate-expiring"
	CertificateExpired  Code = "certificate-expired"
	NotEncrypted        Code = "not-encrypted"
)

// Why a failover would not work.
const (
	NoFailover      Code = "no-failover"
	LinkDown        Code = "link-down"
	SuccessorUnfit  Code = "successor-unfit"
	EtcdUnreachable Code = "etcd-unreachable"
	EtcdFull        Code = "etcd-full"
	EtcdMember      Code = "etcd-member"
	RecordUnusable  Code = "record-unusable"
)

// What is wrong with a cluster.
const (
	GroupDown       Code = "group-down"
	CannotJoin      Code = "cannot-join"
	NotJoined       Code = "not-joined"
	MapStale        Code = "map-stale"
	SlotsUnassigned Code = "slots-unassigned"
	MoveStuck       Code = "move-stuck"
	MemoryHigh      Code = "memory-high"
)
