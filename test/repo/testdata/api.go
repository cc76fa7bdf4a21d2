// Package api uses each exported name of a released version: see TestStillOffered.
package api

import (
	"context"
	"crypto/tls"
	"github.com/kevydb/kevy"
	"github.com/kevydb/kevy/internal/arena"
	"github.com/kevydb/kevy/internal/base/dataformat"
	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/base/trait"
	"github.com/kevydb/kevy/internal/feed"
	"github.com/kevydb/kevy/internal/loan"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/removal"
	"github.com/kevydb/kevy/kevyarchive"
	"github.com/kevydb/kevy/kevycache"
	"github.com/kevydb/kevy/kevyserve"
	"github.com/kevydb/kevy/kevytest"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/mirror"
	"github.com/kevydb/kevy/resp"
	"github.com/kevydb/kevy/snapshot"
	"github.com/kevydb/kevy/state"
	"io"
	"io/fs"
	"iter"
	"log/slog"
	"net"
	"net/netip"
	"sync/atomic"
	"testing"
	"time"
)

type number complex128
type text string
type truth bool

type _ = kevy.Activity

var _ *time.Time = &new(kevy.Activity).First
var _ *time.Time = &new(kevy.Activity).Last
var _ *int64 = &new(kevy.Activity).Changes
var _ *string = &new(kevy.Activity).Command
var _ *string = &new(kevy.Activity).Prefix
var _ *int = &new(kevy.Activity).DB
var _ *string = &new(kevy.Activity).User
var _ *string = &new(kevy.Activity).Client
var _ *string = &new(kevy.Activity).Address
var _ *string = &new(kevy.Activity).Cause
var _ *string = &new(kevy.Activity).Unusual
var _ **kevy.Undo = &new(kevy.Activity).Undo
var _ *string = &new(kevy.Activity).Doubt
var _ *string = &new(kevy.Activity).UndoneBy
var _ map[kevy.Activity]int

type _ = kevy.Batch

var _ *[]kevy.Change = &new(kevy.Batch).Changes
var _ *log.Cursor = &new(kevy.Batch).Next
var _ *uint32 = &new(kevy.Batch).Sum
var _ func(_ *kevy.Batch) kevy.FeedPosition = (*kevy.Batch).Position

type _ = kevy.Blocking

var _ map[kevy.Blocking]int
var _ func(_ kevy.Blocking, ctx context.Context, src string, dst string, from kevy.End, to kevy.End) (element []byte, err error) = (kevy.Blocking).BLMove
var _ func(_ kevy.Blocking, ctx context.Context, keys ...string) (key string, element []byte, err error) = (kevy.Blocking).BLPop
var _ func(_ kevy.Blocking, ctx context.Context, keys ...string) (key string, element []byte, err error) = (kevy.Blocking).BRPop
var _ func(_ kevy.Blocking, ctx context.Context, key string, after string, count int64) ([]kevy.Entry, error) = (kevy.Blocking).BXRead
var _ func(_ kevy.Blocking, ctx context.Context, key string, group string, consumer string, count int64) ([]kevy.Entry, error) = (kevy.Blocking).BXReadGroup
var _ func(_ kevy.Blocking, ctx context.Context, keys ...string) (key string, m kevy.Scored, err error) = (kevy.Blocking).BZPopMax
var _ func(_ kevy.Blocking, ctx context.Context, keys ...string) (key string, m kevy.Scored, err error) = (kevy.Blocking).BZPopMin
var _ func(_ kevy.Blocking, ctx context.Context, args ...any) (reply any, err error) = (kevy.Blocking).DoContext

type _ = kevy.Change

var _ *uint64 = &new(kevy.Change).Offset
var _ *[][]byte = &new(kevy.Change).Argv
var _ *int64 = &new(kevy.Change).TimeMS
var _ *string = &new(kevy.Change).Cause
var _ *uint64 = &new(kevy.Change).Group
var _ *uint64 = &new(kevy.Change).Txn
var _ *uint32 = &new(kevy.Change).Sum
var _ *int = &new(kevy.Change).DB
var _ *string = &new(kevy.Change).User
var _ *string = &new(kevy.Change).Client
var _ *string = &new(kevy.Change).Command
var _ *string = &new(kevy.Change).Address

type _ = kevy.Commands

var _ map[kevy.Commands]int
var _ func(_ kevy.Commands, key string, value []byte) (int64, error) = (kevy.Commands).Append
var _ func(_ kevy.Commands, key string) (int64, error) = (kevy.Commands).BitCount
var _ func(_ kevy.Commands, src string, dst string, replace bool) (bool, error) = (kevy.Commands).Copy
var _ func(_ kevy.Commands) (int64, error) = (kevy.Commands).DBSize
var _ func(_ kevy.Commands, keys ...string) (int64, error) = (kevy.Commands).Del
var _ func(_ kevy.Commands, prefix []byte) (keys int64, digest string, err error) = (kevy.Commands).Digest
var _ func(_ kevy.Commands, args ...any) (reply any, err error) = (kevy.Commands).Do
var _ func(_ kevy.Commands, script string, keys []string, args ...any) (reply any, err error) = (kevy.Commands).Eval
var _ func(_ kevy.Commands, keys ...string) (int64, error) = (kevy.Commands).Exists
var _ func(_ kevy.Commands, key string, ttl time.Duration) (bool, error) = (kevy.Commands).Expire
var _ func(_ kevy.Commands, key string, at time.Time) (bool, error) = (kevy.Commands).ExpireAt
var _ func(_ kevy.Commands) error = (kevy.Commands).FlushAll
var _ func(_ kevy.Commands) error = (kevy.Commands).FlushDB
var _ func(_ kevy.Commands, key string, places ...kevy.Place) (int64, error) = (kevy.Commands).GeoAdd
var _ func(_ kevy.Commands, key string, a string, b string) (metres float64, ok bool, err error) = (kevy.Commands).GeoDist
var _ func(_ kevy.Commands, key string, member string) (p kevy.Place, ok bool, err error) = (kevy.Commands).GeoPos
var _ func(_ kevy.Commands, key string, lon float64, lat float64, radius float64, n int64) ([]kevy.Place, error) = (kevy.Commands).GeoSearchN
var _ func(_ kevy.Commands, key string) (value []byte, ok bool, err error) = (kevy.Commands).Get
var _ func(_ kevy.Commands, key string, offset int64) (bool, error) = (kevy.Commands).GetBit
var _ func(_ kevy.Commands, key string) (old []byte, ok bool, err error) = (kevy.Commands).GetDel
var _ func(_ kevy.Commands, key string, ttl time.Duration) (value []byte, ok bool, err error) = (kevy.Commands).GetEx
var _ func(_ kevy.Commands, key string, start int64, end int64) ([]byte, error) = (kevy.Commands).GetRange
var _ func(_ kevy.Commands, key string, value []byte) (old []byte, ok bool, err error) = (kevy.Commands).GetSet
var _ func(_ kevy.Commands, key string, fields ...string) (int64, error) = (kevy.Commands).HDel
var _ func(_ kevy.Commands, key string, field string, ttl time.Duration) (bool, error) = (kevy.Commands).HExpire
var _ func(_ kevy.Commands, key string, field string) (value []byte, ok bool, err error) = (kevy.Commands).HGet
var _ func(_ kevy.Commands, key string) (map[string][]byte, error) = (kevy.Commands).HGetAll
var _ func(_ kevy.Commands, key string, field string) (bool, error) = (kevy.Commands).HHas
var _ func(_ kevy.Commands, key string, field string, by int64) (int64, error) = (kevy.Commands).HIncr
var _ func(_ kevy.Commands, key string, field string, by float64) (float64, error) = (kevy.Commands).HIncrFloat
var _ func(_ kevy.Commands, key string) ([]string, error) = (kevy.Commands).HKeys
var _ func(_ kevy.Commands, key string) (int64, error) = (kevy.Commands).HLen
var _ func(_ kevy.Commands, key string, fields ...string) ([][]byte, error) = (kevy.Commands).HMGet
var _ func(_ kevy.Commands, key string, pattern string) iter.Seq2[kevy.Field, error] = (kevy.Commands).HScan
var _ func(_ kevy.Commands, key string, fields map[string][]byte) (int64, error) = (kevy.Commands).HSet
var _ func(_ kevy.Commands, key string, field string, value []byte) (stored bool, err error) = (kevy.Commands).HSetNX
var _ func(_ kevy.Commands, key string) ([][]byte, error) = (kevy.Commands).HVals
var _ func(_ kevy.Commands, key string, by int64) (int64, error) = (kevy.Commands).Incr
var _ func(_ kevy.Commands, key string, by float64) (float64, error) = (kevy.Commands).IncrFloat
var _ func(_ kevy.Commands, prefix []byte) (kevy.PrefixInfo, error) = (kevy.Commands).InfoPrefix
var _ func(_ kevy.Commands, pattern string) ([]string, error) = (kevy.Commands).Keys
var _ func(_ kevy.Commands, key string, i int64) (element []byte, ok bool, err error) = (kevy.Commands).LIndex
var _ func(_ kevy.Commands, key string, pivot []byte, element []byte) (int64, error) = (kevy.Commands).LInsertAfter
var _ func(_ kevy.Commands, key string, pivot []byte, element []byte) (int64, error) = (kevy.Commands).LInsertBefore
var _ func(_ kevy.Commands, key string) (int64, error) = (kevy.Commands).LLen
var _ func(_ kevy.Commands, src string, dst string, from kevy.End, to kevy.End) (element []byte, ok bool, err error) = (kevy.Commands).LMove
var _ func(_ kevy.Commands, key string) (element []byte, ok bool, err error) = (kevy.Commands).LPop
var _ func(_ kevy.Commands, key string, n int64) ([][]byte, error) = (kevy.Commands).LPopN
var _ func(_ kevy.Commands, key string, element []byte) (i int64, ok bool, err error) = (kevy.Commands).LPos
var _ func(_ kevy.Commands, key string, elements ...[]byte) (int64, error) = (kevy.Commands).LPush
var _ func(_ kevy.Commands, key string, start int64, stop int64) ([][]byte, error) = (kevy.Commands).LRange
var _ func(_ kevy.Commands, key string, n int64, element []byte) (int64, error) = (kevy.Commands).LRem
var _ func(_ kevy.Commands, key string, i int64, element []byte) error = (kevy.Commands).LSet
var _ func(_ kevy.Commands, key string, start int64, stop int64) error = (kevy.Commands).LTrim
var _ func(_ kevy.Commands, keys ...string) ([][]byte, error) = (kevy.Commands).MGet
var _ func(_ kevy.Commands, pairs map[string][]byte) error = (kevy.Commands).MSet
var _ func(_ kevy.Commands, pairs map[string][]byte) (stored bool, err error) = (kevy.Commands).MSetNX
var _ func(_ kevy.Commands, key string, db int) (bool, error) = (kevy.Commands).Move
var _ func(_ kevy.Commands, key string, elements ...string) (changed bool, err error) = (kevy.Commands).PFAdd
var _ func(_ kevy.Commands, keys ...string) (int64, error) = (kevy.Commands).PFCount
var _ func(_ kevy.Commands, dst string, keys ...string) error = (kevy.Commands).PFMerge
var _ func(_ kevy.Commands, key string) (bool, error) = (kevy.Commands).Persist
var _ func(_ kevy.Commands, key string) (element []byte, ok bool, err error) = (kevy.Commands).RPop
var _ func(_ kevy.Commands, key string, n int64) ([][]byte, error) = (kevy.Commands).RPopN
var _ func(_ kevy.Commands, key string, elements ...[]byte) (int64, error) = (kevy.Commands).RPush
var _ func(_ kevy.Commands) (key string, ok bool, err error) = (kevy.Commands).RandomKey
var _ func(_ kevy.Commands, o kevy.RangeOptions) iter.Seq2[kevy.Item, error] = (kevy.Commands).Range
var _ func(_ kevy.Commands, key string, newKey string) error = (kevy.Commands).Rename
var _ func(_ kevy.Commands, key string, newKey string) (bool, error) = (kevy.Commands).RenameNX
var _ func(_ kevy.Commands, key string, members ...string) (int64, error) = (kevy.Commands).SAdd
var _ func(_ kevy.Commands, key string) (int64, error) = (kevy.Commands).SCard
var _ func(_ kevy.Commands, keys ...string) ([]string, error) = (kevy.Commands).SDiff
var _ func(_ kevy.Commands, dst string, keys ...string) (int64, error) = (kevy.Commands).SDiffStore
var _ func(_ kevy.Commands, key string, member string) (bool, error) = (kevy.Commands).SHas
var _ func(_ kevy.Commands, keys ...string) ([]string, error) = (kevy.Commands).SInter
var _ func(_ kevy.Commands, dst string, keys ...string) (int64, error) = (kevy.Commands).SInterStore
var _ func(_ kevy.Commands, key string) ([]string, error) = (kevy.Commands).SMembers
var _ func(_ kevy.Commands, src string, dst string, member string) (bool, error) = (kevy.Commands).SMove
var _ func(_ kevy.Commands, key string) (member string, ok bool, err error) = (kevy.Commands).SPop
var _ func(_ kevy.Commands, key string, n int64) ([]string, error) = (kevy.Commands).SPopN
var _ func(_ kevy.Commands, key string, n int64) ([]string, error) = (kevy.Commands).SRandMembers
var _ func(_ kevy.Commands, key string, members ...string) (int64, error) = (kevy.Commands).SRem
var _ func(_ kevy.Commands, key string, pattern string) iter.Seq2[string, error] = (kevy.Commands).SScan
var _ func(_ kevy.Commands, keys ...string) ([]string, error) = (kevy.Commands).SUnion
var _ func(_ kevy.Commands, dst string, keys ...string) (int64, error) = (kevy.Commands).SUnionStore
var _ func(_ kevy.Commands, pattern string) iter.Seq2[string, error] = (kevy.Commands).Scan
var _ func(_ kevy.Commands, key string, value []byte) error = (kevy.Commands).Set
var _ func(_ kevy.Commands, key string, offset int64, bit bool) (old bool, err error) = (kevy.Commands).SetBit
var _ func(_ kevy.Commands, key string, value []byte, ttl time.Duration) error = (kevy.Commands).SetEx
var _ func(_ kevy.Commands, key string, value []byte) (stored bool, err error) = (kevy.Commands).SetNX
var _ func(_ kevy.Commands, key string, offset int64, value []byte) (int64, error) = (kevy.Commands).SetRange
var _ func(_ kevy.Commands, key string, value []byte, o kevy.SetOptions) (stored bool, err error) = (kevy.Commands).SetWith
var _ func(_ kevy.Commands, key string) (int64, error) = (kevy.Commands).StrLen
var _ func(_ kevy.Commands, a int, b int) error = (kevy.Commands).SwapDB
var _ func(_ kevy.Commands, key string) (left time.Duration, expires bool, exists bool, err error) = (kevy.Commands).TTL
var _ func(_ kevy.Commands, key string) (string, error) = (kevy.Commands).Type
var _ func(_ kevy.Commands, key string, group string, ids ...string) (int64, error) = (kevy.Commands).XAck
var _ func(_ kevy.Commands, key string, id string, fields ...string) (string, error) = (kevy.Commands).XAdd
var _ func(_ kevy.Commands, key string, group string, consumer string, idle time.Duration, start string, count int64) (claimed []kevy.Entry, next string, err error) = (kevy.Commands).XAutoClaim
var _ func(_ kevy.Commands, key string, ids ...string) (int64, error) = (kevy.Commands).XDel
var _ func(_ kevy.Commands, key string, group string, from string) error = (kevy.Commands).XGroupCreate
var _ func(_ kevy.Commands, key string, group string) (bool, error) = (kevy.Commands).XGroupDestroy
var _ func(_ kevy.Commands, key string) (int64, error) = (kevy.Commands).XLen
var _ func(_ kevy.Commands, key string, group string, count int64) ([]kevy.Pending, error) = (kevy.Commands).XPending
var _ func(_ kevy.Commands, key string, from string, to string, count int64) ([]kevy.Entry, error) = (kevy.Commands).XRange
var _ func(_ kevy.Commands, key string, group string, consumer string, count int64) ([]kevy.Entry, error) = (kevy.Commands).XReadGroup
var _ func(_ kevy.Commands, key string, from string, to string, count int64) ([]kevy.Entry, error) = (kevy.Commands).XRevRange
var _ func(_ kevy.Commands, key string, n int64) (int64, error) = (kevy.Commands).XTrim
var _ func(_ kevy.Commands, key string, members ...kevy.Scored) (int64, error) = (kevy.Commands).ZAdd
var _ func(_ kevy.Commands, key string, members ...kevy.Scored) (int64, error) = (kevy.Commands).ZAddGT
var _ func(_ kevy.Commands, key string, members ...kevy.Scored) (int64, error) = (kevy.Commands).ZAddLT
var _ func(_ kevy.Commands, key string, members ...kevy.Scored) (int64, error) = (kevy.Commands).ZAddNX
var _ func(_ kevy.Commands, key string) (int64, error) = (kevy.Commands).ZCard
var _ func(_ kevy.Commands, key string, lo float64, hi float64) (int64, error) = (kevy.Commands).ZCount
var _ func(_ kevy.Commands, key string, member string, by float64) (float64, error) = (kevy.Commands).ZIncr
var _ func(_ kevy.Commands, dst string, keys ...string) (int64, error) = (kevy.Commands).ZInterStore
var _ func(_ kevy.Commands, key string) (m kevy.Scored, ok bool, err error) = (kevy.Commands).ZPopMax
var _ func(_ kevy.Commands, key string, n int64) ([]kevy.Scored, error) = (kevy.Commands).ZPopMaxN
var _ func(_ kevy.Commands, key string) (m kevy.Scored, ok bool, err error) = (kevy.Commands).ZPopMin
var _ func(_ kevy.Commands, key string, n int64) ([]kevy.Scored, error) = (kevy.Commands).ZPopMinN
var _ func(_ kevy.Commands, key string, start int64, stop int64) ([]kevy.Scored, error) = (kevy.Commands).ZRange
var _ func(_ kevy.Commands, key string, lo float64, hi float64) ([]kevy.Scored, error) = (kevy.Commands).ZRangeByScore
var _ func(_ kevy.Commands, key string, lo float64, hi float64, n int64) ([]kevy.Scored, error) = (kevy.Commands).ZRangeByScoreN
var _ func(_ kevy.Commands, key string, member string) (rank int64, ok bool, err error) = (kevy.Commands).ZRank
var _ func(_ kevy.Commands, key string, members ...string) (int64, error) = (kevy.Commands).ZRem
var _ func(_ kevy.Commands, key string, start int64, stop int64) (int64, error) = (kevy.Commands).ZRemRangeByRank
var _ func(_ kevy.Commands, key string, lo float64, hi float64) (int64, error) = (kevy.Commands).ZRemRangeByScore
var _ func(_ kevy.Commands, key string, start int64, stop int64) ([]kevy.Scored, error) = (kevy.Commands).ZRevRange
var _ func(_ kevy.Commands, key string, lo float64, hi float64, n int64) ([]kevy.Scored, error) = (kevy.Commands).ZRevRangeByScoreN
var _ func(_ kevy.Commands, key string, member string) (rank int64, ok bool, err error) = (kevy.Commands).ZRevRank
var _ func(_ kevy.Commands, key string, pattern string) iter.Seq2[kevy.Scored, error] = (kevy.Commands).ZScan
var _ func(_ kevy.Commands, key string, member string) (f float64, ok bool, err error) = (kevy.Commands).ZScore
var _ func(_ kevy.Commands, dst string, keys ...string) (int64, error) = (kevy.Commands).ZUnionStore

type _ = kevy.Config

var _ *string = &new(kevy.Config).Dir
var _ *bool = &new(kevy.Config).ReadOnly
var _ *bool = &new(kevy.Config).Feed
var _ *int64 = &new(kevy.Config).FeedWindow
var _ *[]string = &new(kevy.Config).OldValues
var _ *int64 = &new(kevy.Config).OldValuesMaxSize
var _ *log.Policy = &new(kevy.Config).Fsync
var _ *int = &new(kevy.Config).SnapshotGrowth
var _ *int = &new(kevy.Config).SnapshotKeep
var _ *time.Duration = &new(kevy.Config).History
var _ *int64 = &new(kevy.Config).HistoryBytes
var _ *int = &new(kevy.Config).DataFormat
var _ *int64 = &new(kevy.Config).MaxMemory
var _ *int = &new(kevy.Config).Shards
var _ *int = &new(kevy.Config).Databases
var _ *string = &new(kevy.Config).ReplicaOf
var _ *string = &new(kevy.Config).ReplicaUser
var _ *string = &new(kevy.Config).ReplicaPassword
var _ **kevy.ReplicaTLS = &new(kevy.Config).ReplicaTLS
var _ *func() int64 = &new(kevy.Config).Now
var _ **slog.Logger = &new(kevy.Config).Logger
var _ func(_ kevy.Config) error = (kevy.Config).Validate
var _ func(_ kevy.Config, n int) kevy.Config = (kevy.Config).WithDatabases
var _ func(_ kevy.Config, dir string) kevy.Config = (kevy.Config).WithDir
var _ func(_ kevy.Config, window int64) kevy.Config = (kevy.Config).WithFeed
var _ func(_ kevy.Config, p log.Policy) kevy.Config = (kevy.Config).WithFsync
var _ func(_ kevy.Config, keep time.Duration) kevy.Config = (kevy.Config).WithHistory
var _ func(_ kevy.Config, l *slog.Logger) kevy.Config = (kevy.Config).WithLogger
var _ func(_ kevy.Config, bytes int64) kevy.Config = (kevy.Config).WithMaxMemory
var _ func(_ kevy.Config, prefixes ...string) kevy.Config = (kevy.Config).WithOldValues
var _ func(_ kevy.Config) kevy.Config = (kevy.Config).WithReadOnly
var _ func(_ kevy.Config, user string, password string) kevy.Config = (kevy.Config).WithReplicaLogin
var _ func(_ kevy.Config, addr string) kevy.Config = (kevy.Config).WithReplicaOf
var _ func(_ kevy.Config, files kevy.ReplicaTLS) kevy.Config = (kevy.Config).WithReplicaTLS
var _ func(_ kevy.Config, n int) kevy.Config = (kevy.Config).WithShards
var _ = (uint8)(*new(kevy.ConflictPolicy))
var _ map[kevy.ConflictPolicy]int

type _ = kevy.DB

var _ *kevy.Commands = &new(kevy.DB).Commands
var _ *kevy.Blocking = &new(kevy.DB).Blocking
var _ map[kevy.DB]int
var _ func(_ kevy.DB, key string, value []byte) (int64, error) = (kevy.DB).Append
var _ func(_ kevy.DB, p kevy.Point) kevy.Commands = (kevy.DB).At
var _ func(_ kevy.DB, ctx context.Context, src string, dst string, from kevy.End, to kevy.End) (element []byte, err error) = (kevy.DB).BLMove
var _ func(_ kevy.DB, ctx context.Context, keys ...string) (key string, element []byte, err error) = (kevy.DB).BLPop
var _ func(_ kevy.DB, ctx context.Context, keys ...string) (key string, element []byte, err error) = (kevy.DB).BRPop
var _ func(_ kevy.DB, ctx context.Context, key string, after string, count int64) ([]kevy.Entry, error) = (kevy.DB).BXRead
var _ func(_ kevy.DB, ctx context.Context, key string, group string, consumer string, count int64) ([]kevy.Entry, error) = (kevy.DB).BXReadGroup
var _ func(_ kevy.DB, ctx context.Context, keys ...string) (key string, m kevy.Scored, err error) = (kevy.DB).BZPopMax
var _ func(_ kevy.DB, ctx context.Context, keys ...string) (key string, m kevy.Scored, err error) = (kevy.DB).BZPopMin
var _ func(_ kevy.DB, key string) (int64, error) = (kevy.DB).BitCount
var _ func(_ kevy.DB, src string, dst string, replace bool) (bool, error) = (kevy.DB).Copy
var _ func(_ kevy.DB) (int64, error) = (kevy.DB).DBSize
var _ func(_ kevy.DB, keys ...string) (int64, error) = (kevy.DB).Del
var _ func(_ kevy.DB, prefix []byte) (keys int64, digest string, err error) = (kevy.DB).Digest
var _ func(_ kevy.DB, args ...any) (reply any, err error) = (kevy.DB).Do
var _ func(_ kevy.DB, ctx context.Context, args ...any) (reply any, err error) = (kevy.DB).DoContext
var _ func(_ kevy.DB, script string, keys []string, args ...any) (reply any, err error) = (kevy.DB).Eval
var _ func(_ kevy.DB, keys ...string) (int64, error) = (kevy.DB).Exists
var _ func(_ kevy.DB, key string, ttl time.Duration) (bool, error) = (kevy.DB).Expire
var _ func(_ kevy.DB, key string, at time.Time) (bool, error) = (kevy.DB).ExpireAt
var _ func(_ kevy.DB) error = (kevy.DB).FlushAll
var _ func(_ kevy.DB) error = (kevy.DB).FlushDB
var _ func(_ kevy.DB, key string, places ...kevy.Place) (int64, error) = (kevy.DB).GeoAdd
var _ func(_ kevy.DB, key string, a string, b string) (metres float64, ok bool, err error) = (kevy.DB).GeoDist
var _ func(_ kevy.DB, key string, member string) (p kevy.Place, ok bool, err error) = (kevy.DB).GeoPos
var _ func(_ kevy.DB, key string, lon float64, lat float64, radius float64, n int64) ([]kevy.Place, error) = (kevy.DB).GeoSearchN
var _ func(_ kevy.DB, key string) (value []byte, ok bool, err error) = (kevy.DB).Get
var _ func(_ kevy.DB, key string, offset int64) (bool, error) = (kevy.DB).GetBit
var _ func(_ kevy.DB, key string) (old []byte, ok bool, err error) = (kevy.DB).GetDel
var _ func(_ kevy.DB, key string, ttl time.Duration) (value []byte, ok bool, err error) = (kevy.DB).GetEx
var _ func(_ kevy.DB, key string, start int64, end int64) ([]byte, error) = (kevy.DB).GetRange
var _ func(_ kevy.DB, key string, value []byte) (old []byte, ok bool, err error) = (kevy.DB).GetSet
var _ func(_ kevy.DB, key string, fields ...string) (int64, error) = (kevy.DB).HDel
var _ func(_ kevy.DB, key string, field string, ttl time.Duration) (bool, error) = (kevy.DB).HExpire
var _ func(_ kevy.DB, key string, field string) (value []byte, ok bool, err error) = (kevy.DB).HGet
var _ func(_ kevy.DB, key string) (map[string][]byte, error) = (kevy.DB).HGetAll
var _ func(_ kevy.DB, key string, field string) (bool, error) = (kevy.DB).HHas
var _ func(_ kevy.DB, key string, field string, by int64) (int64, error) = (kevy.DB).HIncr
var _ func(_ kevy.DB, key string, field string, by float64) (float64, error) = (kevy.DB).HIncrFloat
var _ func(_ kevy.DB, key string) ([]string, error) = (kevy.DB).HKeys
var _ func(_ kevy.DB, key string) (int64, error) = (kevy.DB).HLen
var _ func(_ kevy.DB, key string, fields ...string) ([][]byte, error) = (kevy.DB).HMGet
var _ func(_ kevy.DB, key string, pattern string) iter.Seq2[kevy.Field, error] = (kevy.DB).HScan
var _ func(_ kevy.DB, key string, fields map[string][]byte) (int64, error) = (kevy.DB).HSet
var _ func(_ kevy.DB, key string, field string, value []byte) (stored bool, err error) = (kevy.DB).HSetNX
var _ func(_ kevy.DB, key string) ([][]byte, error) = (kevy.DB).HVals
var _ func(_ kevy.DB, key string, by int64) (int64, error) = (kevy.DB).Incr
var _ func(_ kevy.DB, key string, by float64) (float64, error) = (kevy.DB).IncrFloat
var _ func(_ kevy.DB, prefix []byte) (kevy.PrefixInfo, error) = (kevy.DB).InfoPrefix
var _ func(_ kevy.DB, pattern string) ([]string, error) = (kevy.DB).Keys
var _ func(_ kevy.DB, key string, i int64) (element []byte, ok bool, err error) = (kevy.DB).LIndex
var _ func(_ kevy.DB, key string, pivot []byte, element []byte) (int64, error) = (kevy.DB).LInsertAfter
var _ func(_ kevy.DB, key string, pivot []byte, element []byte) (int64, error) = (kevy.DB).LInsertBefore
var _ func(_ kevy.DB, key string) (int64, error) = (kevy.DB).LLen
var _ func(_ kevy.DB, src string, dst string, from kevy.End, to kevy.End) (element []byte, ok bool, err error) = (kevy.DB).LMove
var _ func(_ kevy.DB, key string) (element []byte, ok bool, err error) = (kevy.DB).LPop
var _ func(_ kevy.DB, key string, n int64) ([][]byte, error) = (kevy.DB).LPopN
var _ func(_ kevy.DB, key string, element []byte) (i int64, ok bool, err error) = (kevy.DB).LPos
var _ func(_ kevy.DB, key string, elements ...[]byte) (int64, error) = (kevy.DB).LPush
var _ func(_ kevy.DB, key string, start int64, stop int64) ([][]byte, error) = (kevy.DB).LRange
var _ func(_ kevy.DB, key string, n int64, element []byte) (int64, error) = (kevy.DB).LRem
var _ func(_ kevy.DB, key string, i int64, element []byte) error = (kevy.DB).LSet
var _ func(_ kevy.DB, key string, start int64, stop int64) error = (kevy.DB).LTrim
var _ func(_ kevy.DB, keys ...string) ([][]byte, error) = (kevy.DB).MGet
var _ func(_ kevy.DB, pairs map[string][]byte) error = (kevy.DB).MSet
var _ func(_ kevy.DB, pairs map[string][]byte) (stored bool, err error) = (kevy.DB).MSetNX
var _ func(_ kevy.DB, key string, db int) (bool, error) = (kevy.DB).Move
var _ func(_ kevy.DB, client string) kevy.DB = (kevy.DB).Named
var _ func(_ kevy.DB, key string, elements ...string) (changed bool, err error) = (kevy.DB).PFAdd
var _ func(_ kevy.DB, keys ...string) (int64, error) = (kevy.DB).PFCount
var _ func(_ kevy.DB, dst string, keys ...string) error = (kevy.DB).PFMerge
var _ func(_ kevy.DB, key string) (bool, error) = (kevy.DB).Persist
var _ func(_ kevy.DB, p kevy.Point, keys ...string) (changed int, err error) = (kevy.DB).PutBack
var _ func(_ kevy.DB, p kevy.Point, prefix string) (changed int, err error) = (kevy.DB).PutBackPrefix
var _ func(_ kevy.DB, key string) (element []byte, ok bool, err error) = (kevy.DB).RPop
var _ func(_ kevy.DB, key string, n int64) ([][]byte, error) = (kevy.DB).RPopN
var _ func(_ kevy.DB, key string, elements ...[]byte) (int64, error) = (kevy.DB).RPush
var _ func(_ kevy.DB) (key string, ok bool, err error) = (kevy.DB).RandomKey
var _ func(_ kevy.DB, o kevy.RangeOptions) iter.Seq2[kevy.Item, error] = (kevy.DB).Range
var _ func(_ kevy.DB, key string, newKey string) error = (kevy.DB).Rename
var _ func(_ kevy.DB, key string, newKey string) (bool, error) = (kevy.DB).RenameNX
var _ func(_ kevy.DB, key string, members ...string) (int64, error) = (kevy.DB).SAdd
var _ func(_ kevy.DB, key string) (int64, error) = (kevy.DB).SCard
var _ func(_ kevy.DB, keys ...string) ([]string, error) = (kevy.DB).SDiff
var _ func(_ kevy.DB, dst string, keys ...string) (int64, error) = (kevy.DB).SDiffStore
var _ func(_ kevy.DB, key string, member string) (bool, error) = (kevy.DB).SHas
var _ func(_ kevy.DB, keys ...string) ([]string, error) = (kevy.DB).SInter
var _ func(_ kevy.DB, dst string, keys ...string) (int64, error) = (kevy.DB).SInterStore
var _ func(_ kevy.DB, key string) ([]string, error) = (kevy.DB).SMembers
var _ func(_ kevy.DB, src string, dst string, member string) (bool, error) = (kevy.DB).SMove
var _ func(_ kevy.DB, key string) (member string, ok bool, err error) = (kevy.DB).SPop
var _ func(_ kevy.DB, key string, n int64) ([]string, error) = (kevy.DB).SPopN
var _ func(_ kevy.DB, key string, n int64) ([]string, error) = (kevy.DB).SRandMembers
var _ func(_ kevy.DB, key string, members ...string) (int64, error) = (kevy.DB).SRem
var _ func(_ kevy.DB, key string, pattern string) iter.Seq2[string, error] = (kevy.DB).SScan
var _ func(_ kevy.DB, keys ...string) ([]string, error) = (kevy.DB).SUnion
var _ func(_ kevy.DB, dst string, keys ...string) (int64, error) = (kevy.DB).SUnionStore
var _ func(_ kevy.DB, pattern string) iter.Seq2[string, error] = (kevy.DB).Scan
var _ func(_ kevy.DB, key string, value []byte) error = (kevy.DB).Set
var _ func(_ kevy.DB, key string, offset int64, bit bool) (old bool, err error) = (kevy.DB).SetBit
var _ func(_ kevy.DB, key string, value []byte, ttl time.Duration) error = (kevy.DB).SetEx
var _ func(_ kevy.DB, key string, value []byte) (stored bool, err error) = (kevy.DB).SetNX
var _ func(_ kevy.DB, key string, offset int64, value []byte) (int64, error) = (kevy.DB).SetRange
var _ func(_ kevy.DB, key string, value []byte, o kevy.SetOptions) (stored bool, err error) = (kevy.DB).SetWith
var _ func(_ kevy.DB, key string) (int64, error) = (kevy.DB).StrLen
var _ func(_ kevy.DB, a int, b int) error = (kevy.DB).SwapDB
var _ func(_ kevy.DB, key string) (left time.Duration, expires bool, exists bool, err error) = (kevy.DB).TTL
var _ func(_ kevy.DB, key string) (string, error) = (kevy.DB).Type
var _ func(_ kevy.DB, ctx context.Context, which kevy.Undo) (*kevy.UndoResult, error) = (kevy.DB).Undo
var _ func(_ kevy.DB, fn func(tx *kevy.Tx) error) error = (kevy.DB).Update
var _ func(_ kevy.DB, key string, before log.Cursor, count int) ([]kevy.Version, error) = (kevy.DB).Versions
var _ func(_ kevy.DB, fn func(tx *kevy.Tx) error) error = (kevy.DB).View
var _ func(_ kevy.DB, key string, group string, ids ...string) (int64, error) = (kevy.DB).XAck
var _ func(_ kevy.DB, key string, id string, fields ...string) (string, error) = (kevy.DB).XAdd
var _ func(_ kevy.DB, key string, group string, consumer string, idle time.Duration, start string, count int64) (claimed []kevy.Entry, next string, err error) = (kevy.DB).XAutoClaim
var _ func(_ kevy.DB, key string, ids ...string) (int64, error) = (kevy.DB).XDel
var _ func(_ kevy.DB, key string, group string, from string) error = (kevy.DB).XGroupCreate
var _ func(_ kevy.DB, key string, group string) (bool, error) = (kevy.DB).XGroupDestroy
var _ func(_ kevy.DB, key string) (int64, error) = (kevy.DB).XLen
var _ func(_ kevy.DB, key string, group string, count int64) ([]kevy.Pending, error) = (kevy.DB).XPending
var _ func(_ kevy.DB, key string, from string, to string, count int64) ([]kevy.Entry, error) = (kevy.DB).XRange
var _ func(_ kevy.DB, key string, group string, consumer string, count int64) ([]kevy.Entry, error) = (kevy.DB).XReadGroup
var _ func(_ kevy.DB, key string, from string, to string, count int64) ([]kevy.Entry, error) = (kevy.DB).XRevRange
var _ func(_ kevy.DB, key string, n int64) (int64, error) = (kevy.DB).XTrim
var _ func(_ kevy.DB, key string, members ...kevy.Scored) (int64, error) = (kevy.DB).ZAdd
var _ func(_ kevy.DB, key string, members ...kevy.Scored) (int64, error) = (kevy.DB).ZAddGT
var _ func(_ kevy.DB, key string, members ...kevy.Scored) (int64, error) = (kevy.DB).ZAddLT
var _ func(_ kevy.DB, key string, members ...kevy.Scored) (int64, error) = (kevy.DB).ZAddNX
var _ func(_ kevy.DB, key string) (int64, error) = (kevy.DB).ZCard
var _ func(_ kevy.DB, key string, lo float64, hi float64) (int64, error) = (kevy.DB).ZCount
var _ func(_ kevy.DB, key string, member string, by float64) (float64, error) = (kevy.DB).ZIncr
var _ func(_ kevy.DB, dst string, keys ...string) (int64, error) = (kevy.DB).ZInterStore
var _ func(_ kevy.DB, key string) (m kevy.Scored, ok bool, err error) = (kevy.DB).ZPopMax
var _ func(_ kevy.DB, key string, n int64) ([]kevy.Scored, error) = (kevy.DB).ZPopMaxN
var _ func(_ kevy.DB, key string) (m kevy.Scored, ok bool, err error) = (kevy.DB).ZPopMin
var _ func(_ kevy.DB, key string, n int64) ([]kevy.Scored, error) = (kevy.DB).ZPopMinN
var _ func(_ kevy.DB, key string, start int64, stop int64) ([]kevy.Scored, error) = (kevy.DB).ZRange
var _ func(_ kevy.DB, key string, lo float64, hi float64) ([]kevy.Scored, error) = (kevy.DB).ZRangeByScore
var _ func(_ kevy.DB, key string, lo float64, hi float64, n int64) ([]kevy.Scored, error) = (kevy.DB).ZRangeByScoreN
var _ func(_ kevy.DB, key string, member string) (rank int64, ok bool, err error) = (kevy.DB).ZRank
var _ func(_ kevy.DB, key string, members ...string) (int64, error) = (kevy.DB).ZRem
var _ func(_ kevy.DB, key string, start int64, stop int64) (int64, error) = (kevy.DB).ZRemRangeByRank
var _ func(_ kevy.DB, key string, lo float64, hi float64) (int64, error) = (kevy.DB).ZRemRangeByScore
var _ func(_ kevy.DB, key string, start int64, stop int64) ([]kevy.Scored, error) = (kevy.DB).ZRevRange
var _ func(_ kevy.DB, key string, lo float64, hi float64, n int64) ([]kevy.Scored, error) = (kevy.DB).ZRevRangeByScoreN
var _ func(_ kevy.DB, key string, member string) (rank int64, ok bool, err error) = (kevy.DB).ZRevRank
var _ func(_ kevy.DB, key string, pattern string) iter.Seq2[kevy.Scored, error] = (kevy.DB).ZScan
var _ func(_ kevy.DB, key string, member string) (f float64, ok bool, err error) = (kevy.DB).ZScore
var _ func(_ kevy.DB, dst string, keys ...string) (int64, error) = (kevy.DB).ZUnionStore
var _ func() kevy.Config = kevy.DefaultConfig
var _ number = kevy.DefaultFeedWindow
var _ = map[bool]int{false: 0, kevy.DefaultFeedWindow == 67108864: 1}
var _ = (string)(*new(kevy.End))
var _ map[kevy.End]int

type _ = kevy.Entry

var _ *string = &new(kevy.Entry).ID
var _ *[]string = &new(kevy.Entry).Fields
var _ *error = &kevy.ErrClosed
var _ *error = &kevy.ErrCursorAhead
var _ *error = &kevy.ErrDamaged
var _ kevy.Error = kevy.ErrDiskFull
var _ = map[bool]int{false: 0, kevy.ErrDiskFull == "MISCONF The log's disk is full": 1}
var _ *error = &kevy.ErrFeedDisabled
var _ *error = &kevy.ErrInTx
var _ *error = &kevy.ErrInUse
var _ *error = &kevy.ErrNoPoint
var _ kevy.Error = kevy.ErrOutOfMemory
var _ = map[bool]int{false: 0, kevy.ErrOutOfMemory == "OOM": 1}
var _ *error = &kevy.ErrPosition
var _ kevy.Error = kevy.ErrReadOnly
var _ = map[bool]int{false: 0, kevy.ErrReadOnly == "READONLY You can't write against a read only replica.": 1}
var _ *error = &kevy.ErrSeveralShards
var _ *error = &kevy.ErrTxDone
var _ *error = &kevy.ErrTxReadOnly
var _ kevy.Error = kevy.ErrWrongType
var _ = map[bool]int{false: 0, kevy.ErrWrongType == "WRONGTYPE": 1}
var _ = (string)(*new(kevy.Error))
var _ map[kevy.Error]int
var _ func(_ kevy.Error) string = (kevy.Error).Code
var _ func(_ kevy.Error) string = (kevy.Error).Error
var _ func(_ kevy.Error, target error) bool = (kevy.Error).Is

type _ = kevy.Event

var _ *string = &new(kevy.Event).Op
var _ *string = &new(kevy.Event).Reason
var _ *[]byte = &new(kevy.Event).Key
var _ *bool = &new(kevy.Event).More
var _ **kevy.OldValue = &new(kevy.Event).Old
var _ *kevy.Change = &new(kevy.Event).Change
var _ *int = &new(kevy.Event).Shard
var _ *uint64 = &new(kevy.Event).Generation

type _ = kevy.EventBatch

var _ *[]kevy.Event = &new(kevy.EventBatch).Events
var _ *string = &new(kevy.EventBatch).Position

type _ = kevy.EventOptions

var _ *[]string = &new(kevy.EventOptions).Prefixes
var _ *int = &new(kevy.EventOptions).DB
var _ *bool = &new(kevy.EventOptions).AllDBs
var _ *int = &new(kevy.EventOptions).Count
var _ *bool = &new(kevy.EventOptions).KeysOnly
var _ *bool = &new(kevy.EventOptions).WithOld
var _ *bool = &new(kevy.EventOptions).Wait

type _ = kevy.FeedPosition

var _ *log.Cursor = &new(kevy.FeedPosition).Cursor
var _ *uint32 = &new(kevy.FeedPosition).Sum
var _ map[kevy.FeedPosition]int

type _ = kevy.Field

var _ *string = &new(kevy.Field).Name
var _ *[]byte = &new(kevy.Field).Value
var _ kevy.End = kevy.Head
var _ = map[bool]int{false: 0, kevy.Head == "LEFT": 1}

type _ = kevy.History

var _ func(_ *kevy.History, ctx context.Context, p kevy.Point) (*kevy.State, error) = (*kevy.History).At
var _ func(_ *kevy.History, ctx context.Context, from kevy.Point, to kevy.Point) iter.Seq2[[]kevy.Change, error] = (*kevy.History).Changes
var _ func(_ *kevy.History) error = (*kevy.History).Close

type _ = kevy.Item

var _ *string = &new(kevy.Item).Key
var _ *[]byte = &new(kevy.Item).Value
var _ *string = &new(kevy.Item).Type
var _ *time.Time = &new(kevy.Item).ExpiresAt
var _ kevy.ConflictPolicy = kevy.KeepConflicts
var _ = map[bool]int{false: 0, kevy.KeepConflicts == 0: 1}

type _ = kevy.KeyRange

var _ *[]byte = &new(kevy.KeyRange).From
var _ *[]byte = &new(kevy.KeyRange).To
var _ *int = &new(kevy.KeyRange).DB
var _ *int = &new(kevy.KeyRange).ToDB
var _ func(_ *kevy.KeyRange, key []byte) bool = (*kevy.KeyRange).Contains
var _ func(_ *kevy.KeyRange, db int, key []byte) bool = (*kevy.KeyRange).Has
var _ number = kevy.MaxFeedWindow
var _ = map[bool]int{false: 0, kevy.MaxFeedWindow == 1073741824: 1}
var _ kevy.ConflictPolicy = kevy.MergeConflicts
var _ = map[bool]int{false: 0, kevy.MergeConflicts == 1: 1}

type _ = kevy.Mirror

var _ *string = &new(kevy.Mirror).Addr
var _ **kevy.Store = &new(kevy.Mirror).Store
var _ *string = &new(kevy.Mirror).User
var _ *string = &new(kevy.Mirror).Password
var _ *func(ctx context.Context, addr string) (net.Conn, error) = &new(kevy.Mirror).Dial
var _ *[]string = &new(kevy.Mirror).Prefixes
var _ *bool = &new(kevy.Mirror).Functions
var _ *func(ctx context.Context, b *kevy.MirrorBatch) error = &new(kevy.Mirror).Apply
var _ *func(ctx context.Context, shard int) (position string, err error) = &new(kevy.Mirror).Load
var _ *func(ctx context.Context, shard int, position string) error = &new(kevy.Mirror).Save
var _ *func(shard int) = &new(kevy.Mirror).Ready
var _ **slog.Logger = &new(kevy.Mirror).Logger
var _ func(_ *kevy.Mirror, ctx context.Context) error = (*kevy.Mirror).Run
var _ func(_ *kevy.Mirror) []kevy.MirrorStatus = (*kevy.Mirror).Status
var _ func(_ *kevy.Mirror, ctx context.Context) ([]log.Cursor, error) = (*kevy.Mirror).Tails

type _ = kevy.MirrorBatch

var _ *int = &new(kevy.MirrorBatch).Shard
var _ **mirror.KeyRange = &new(kevy.MirrorBatch).Reset
var _ *[]log.Change = &new(kevy.MirrorBatch).Changes
var _ *log.Cursor = &new(kevy.MirrorBatch).Cursor
var _ *bool = &new(kevy.MirrorBatch).Rebuilding
var _ *[]byte = &new(kevy.MirrorBatch).Edge
var _ *int = &new(kevy.MirrorBatch).EdgeDB
var _ *string = &new(kevy.MirrorBatch).Position

type _ = kevy.MirrorStatus

var _ *log.Cursor = &new(kevy.MirrorStatus).Cursor
var _ *bool = &new(kevy.MirrorStatus).Rebuilding
var _ *log.Cursor = &new(kevy.MirrorStatus).Tail
var _ *int = &new(kevy.MirrorStatus).Copies
var _ *uint64 = &new(kevy.MirrorStatus).Changes
var _ *error = &new(kevy.MirrorStatus).Err
var _ map[kevy.MirrorStatus]int
var _ func(_ *kevy.MirrorStatus) (frames uint64, known bool) = (*kevy.MirrorStatus).Behind
var _ number = kevy.NoDB
var _ = map[bool]int{false: 0, kevy.NoDB == -1: 1}
var _ text = kevy.Now
var _ = map[bool]int{false: 0, kevy.Now == "$": 1}

type _ = kevy.OldEntry

var _ *string = &new(kevy.OldEntry).ID
var _ *[][]byte = &new(kevy.OldEntry).Fields

type _ = kevy.OldValue

var _ *int64 = &new(kevy.OldValue).Omitted
var _ *string = &new(kevy.OldValue).Type
var _ *time.Time = &new(kevy.OldValue).Expires
var _ *[]byte = &new(kevy.OldValue).String
var _ *map[string][]byte = &new(kevy.OldValue).Fields
var _ *map[string]time.Time = &new(kevy.OldValue).FieldExpires
var _ *[][]byte = &new(kevy.OldValue).Elements
var _ *map[string]float64 = &new(kevy.OldValue).Scores
var _ *[]kevy.OldEntry = &new(kevy.OldValue).Entries
var _ text = kevy.OpChange
var _ = map[bool]int{false: 0, kevy.OpChange == "change": 1}
var _ text = kevy.OpReset
var _ = map[bool]int{false: 0, kevy.OpReset == "reset": 1}
var _ func(cfg kevy.Config) (*kevy.Store, error) = kevy.Open
var _ func(ctx context.Context, place string) (*kevy.History, error) = kevy.OpenHistory
var _ kevy.ConflictPolicy = kevy.OverwriteConflicts
var _ = map[bool]int{false: 0, kevy.OverwriteConflicts == 2: 1}

type _ = kevy.Pending

var _ *string = &new(kevy.Pending).ID
var _ *string = &new(kevy.Pending).Consumer
var _ *time.Duration = &new(kevy.Pending).Idle
var _ *int64 = &new(kevy.Pending).Deliveries
var _ map[kevy.Pending]int

type _ = kevy.Place

var _ *string = &new(kevy.Place).Member
var _ *float64 = &new(kevy.Place).Lon
var _ *float64 = &new(kevy.Place).Lat
var _ *float64 = &new(kevy.Place).Distance
var _ map[kevy.Place]int

type _ = kevy.Point

var _ *[]log.Cursor = &new(kevy.Point).Cursors
var _ *time.Time = &new(kevy.Point).Time
var _ *string = &new(kevy.Point).Text

type _ = kevy.PrefixInfo

var _ *int64 = &new(kevy.PrefixInfo).Keys
var _ *int64 = &new(kevy.PrefixInfo).Expires
var _ map[kevy.PrefixInfo]int

type _ = kevy.RangeOptions

var _ *string = &new(kevy.RangeOptions).Prefix
var _ *string = &new(kevy.RangeOptions).From
var _ *string = &new(kevy.RangeOptions).To
var _ *bool = &new(kevy.RangeOptions).Reverse
var _ *bool = &new(kevy.RangeOptions).KeysOnly
var _ *bool = &new(kevy.RangeOptions).ReuseValue
var _ map[kevy.RangeOptions]int
var _ text = kevy.ReasonFlush
var _ = map[bool]int{false: 0, kevy.ReasonFlush == "flush": 1}
var _ text = kevy.ReasonGap
var _ = map[bool]int{false: 0, kevy.ReasonGap == "gap": 1}
var _ text = kevy.ReasonSwap
var _ = map[bool]int{false: 0, kevy.ReasonSwap == "swap": 1}

type _ = kevy.ReplicaStatus

var _ *string = &new(kevy.ReplicaStatus).Source
var _ *bool = &new(kevy.ReplicaStatus).Up
var _ *bool = &new(kevy.ReplicaStatus).Copying
var _ *uint64 = &new(kevy.ReplicaStatus).Behind
var _ *time.Time = &new(kevy.ReplicaStatus).LastContact
var _ *string = &new(kevy.ReplicaStatus).Err
var _ *uint64 = &new(kevy.ReplicaStatus).FullCopies
var _ map[kevy.ReplicaStatus]int

type _ = kevy.ReplicaTLS

var _ *string = &new(kevy.ReplicaTLS).CACertFile
var _ *string = &new(kevy.ReplicaTLS).CertFile
var _ *string = &new(kevy.ReplicaTLS).KeyFile
var _ map[kevy.ReplicaTLS]int
var _ func(from string, to string, at log.Cursor) error = kevy.Restore
var _ func(from string, to string, at kevy.Point) error = kevy.RestorePoint

type _ = kevy.ResyncError

var _ *uint64 = &new(kevy.ResyncError).Generation
var _ *uint64 = &new(kevy.ResyncError).Tail
var _ map[kevy.ResyncError]int
var _ func(_ *kevy.ResyncError) string = (*kevy.ResyncError).Error

type _ = kevy.Scan

var _ *log.Cursor = &new(kevy.Scan).Cursor
var _ *[]byte = &new(kevy.Scan).Next
var _ *[][][]byte = &new(kevy.Scan).Frames
var _ *int = &new(kevy.Scan).DB

type _ = kevy.Scored

var _ *string = &new(kevy.Scored).Member
var _ *float64 = &new(kevy.Scored).Score
var _ map[kevy.Scored]int

type _ = kevy.SetOptions

var _ *time.Duration = &new(kevy.SetOptions).TTL
var _ *bool = &new(kevy.SetOptions).KeepTTL
var _ *bool = &new(kevy.SetOptions).IfMissing
var _ *bool = &new(kevy.SetOptions).IfExists
var _ map[kevy.SetOptions]int

type _ = kevy.Shard

var _ map[kevy.Shard]int
var _ func(_ kevy.Shard) kevy.Shard = (kevy.Shard).AllDBs
var _ func(_ kevy.Shard, at kevy.FeedPosition, limit int, prefixes ...[]byte) (kevy.Batch, error) = (kevy.Shard).ChangesFrom
var _ func(_ kevy.Shard, start []byte, limit int, prefixes ...[]byte) (kevy.Scan, error) = (kevy.Shard).ChangesScan
var _ func(_ kevy.Shard, cursor log.Cursor, limit int, prefixes ...[]byte) (kevy.Batch, error) = (kevy.Shard).ChangesSince
var _ func(_ kevy.Shard) (log.Cursor, error) = (kevy.Shard).ChangesTail
var _ func(_ kevy.Shard, ctx context.Context, cursor log.Cursor, prefixes ...[]byte) iter.Seq2[kevy.Change, error] = (kevy.Shard).Follow
var _ func(_ kevy.Shard, ctx context.Context, at kevy.FeedPosition, prefixes ...[]byte) iter.Seq2[kevy.Change, error] = (kevy.Shard).FollowFrom

type _ = kevy.State

var _ *kevy.Commands = &new(kevy.State).Commands
var _ func(_ kevy.State, key string, value []byte) (int64, error) = (kevy.State).Append
var _ func(_ kevy.State, key string) (int64, error) = (kevy.State).BitCount
var _ func(_ *kevy.State) error = (*kevy.State).Close
var _ func(_ kevy.State, src string, dst string, replace bool) (bool, error) = (kevy.State).Copy
var _ func(_ *kevy.State, n int) kevy.Commands = (*kevy.State).DB
var _ func(_ kevy.State) (int64, error) = (kevy.State).DBSize
var _ func(_ *kevy.State) []int = (*kevy.State).Databases
var _ func(_ kevy.State, keys ...string) (int64, error) = (kevy.State).Del
var _ func(_ kevy.State, prefix []byte) (keys int64, digest string, err error) = (kevy.State).Digest
var _ func(_ kevy.State, args ...any) (reply any, err error) = (kevy.State).Do
var _ func(_ kevy.State, script string, keys []string, args ...any) (reply any, err error) = (kevy.State).Eval
var _ func(_ kevy.State, keys ...string) (int64, error) = (kevy.State).Exists
var _ func(_ kevy.State, key string, ttl time.Duration) (bool, error) = (kevy.State).Expire
var _ func(_ kevy.State, key string, at time.Time) (bool, error) = (kevy.State).ExpireAt
var _ func(_ kevy.State) error = (kevy.State).FlushAll
var _ func(_ kevy.State) error = (kevy.State).FlushDB
var _ func(_ *kevy.State) []string = (*kevy.State).Functions
var _ func(_ kevy.State, key string, places ...kevy.Place) (int64, error) = (kevy.State).GeoAdd
var _ func(_ kevy.State, key string, a string, b string) (metres float64, ok bool, err error) = (kevy.State).GeoDist
var _ func(_ kevy.State, key string, member string) (p kevy.Place, ok bool, err error) = (kevy.State).GeoPos
var _ func(_ kevy.State, key string, lon float64, lat float64, radius float64, n int64) ([]kevy.Place, error) = (kevy.State).GeoSearchN
var _ func(_ kevy.State, key string) (value []byte, ok bool, err error) = (kevy.State).Get
var _ func(_ kevy.State, key string, offset int64) (bool, error) = (kevy.State).GetBit
var _ func(_ kevy.State, key string) (old []byte, ok bool, err error) = (kevy.State).GetDel
var _ func(_ kevy.State, key string, ttl time.Duration) (value []byte, ok bool, err error) = (kevy.State).GetEx
var _ func(_ kevy.State, key string, start int64, end int64) ([]byte, error) = (kevy.State).GetRange
var _ func(_ kevy.State, key string, value []byte) (old []byte, ok bool, err error) = (kevy.State).GetSet
var _ func(_ kevy.State, key string, fields ...string) (int64, error) = (kevy.State).HDel
var _ func(_ kevy.State, key string, field string, ttl time.Duration) (bool, error) = (kevy.State).HExpire
var _ func(_ kevy.State, key string, field string) (value []byte, ok bool, err error) = (kevy.State).HGet
var _ func(_ kevy.State, key string) (map[string][]byte, error) = (kevy.State).HGetAll
var _ func(_ kevy.State, key string, field string) (bool, error) = (kevy.State).HHas
var _ func(_ kevy.State, key string, field string, by int64) (int64, error) = (kevy.State).HIncr
var _ func(_ kevy.State, key string, field string, by float64) (float64, error) = (kevy.State).HIncrFloat
var _ func(_ kevy.State, key string) ([]string, error) = (kevy.State).HKeys
var _ func(_ kevy.State, key string) (int64, error) = (kevy.State).HLen
var _ func(_ kevy.State, key string, fields ...string) ([][]byte, error) = (kevy.State).HMGet
var _ func(_ kevy.State, key string, pattern string) iter.Seq2[kevy.Field, error] = (kevy.State).HScan
var _ func(_ kevy.State, key string, fields map[string][]byte) (int64, error) = (kevy.State).HSet
var _ func(_ kevy.State, key string, field string, value []byte) (stored bool, err error) = (kevy.State).HSetNX
var _ func(_ kevy.State, key string) ([][]byte, error) = (kevy.State).HVals
var _ func(_ kevy.State, key string, by int64) (int64, error) = (kevy.State).Incr
var _ func(_ kevy.State, key string, by float64) (float64, error) = (kevy.State).IncrFloat
var _ func(_ kevy.State, prefix []byte) (kevy.PrefixInfo, error) = (kevy.State).InfoPrefix
var _ func(_ kevy.State, pattern string) ([]string, error) = (kevy.State).Keys
var _ func(_ kevy.State, key string, i int64) (element []byte, ok bool, err error) = (kevy.State).LIndex
var _ func(_ kevy.State, key string, pivot []byte, element []byte) (int64, error) = (kevy.State).LInsertAfter
var _ func(_ kevy.State, key string, pivot []byte, element []byte) (int64, error) = (kevy.State).LInsertBefore
var _ func(_ kevy.State, key string) (int64, error) = (kevy.State).LLen
var _ func(_ kevy.State, src string, dst string, from kevy.End, to kevy.End) (element []byte, ok bool, err error) = (kevy.State).LMove
var _ func(_ kevy.State, key string) (element []byte, ok bool, err error) = (kevy.State).LPop
var _ func(_ kevy.State, key string, n int64) ([][]byte, error) = (kevy.State).LPopN
var _ func(_ kevy.State, key string, element []byte) (i int64, ok bool, err error) = (kevy.State).LPos
var _ func(_ kevy.State, key string, elements ...[]byte) (int64, error) = (kevy.State).LPush
var _ func(_ kevy.State, key string, start int64, stop int64) ([][]byte, error) = (kevy.State).LRange
var _ func(_ kevy.State, key string, n int64, element []byte) (int64, error) = (kevy.State).LRem
var _ func(_ kevy.State, key string, i int64, element []byte) error = (kevy.State).LSet
var _ func(_ kevy.State, key string, start int64, stop int64) error = (kevy.State).LTrim
var _ func(_ kevy.State, keys ...string) ([][]byte, error) = (kevy.State).MGet
var _ func(_ kevy.State, pairs map[string][]byte) error = (kevy.State).MSet
var _ func(_ kevy.State, pairs map[string][]byte) (stored bool, err error) = (kevy.State).MSetNX
var _ func(_ kevy.State, key string, db int) (bool, error) = (kevy.State).Move
var _ func(_ kevy.State, key string, elements ...string) (changed bool, err error) = (kevy.State).PFAdd
var _ func(_ kevy.State, keys ...string) (int64, error) = (kevy.State).PFCount
var _ func(_ kevy.State, dst string, keys ...string) error = (kevy.State).PFMerge
var _ func(_ kevy.State, key string) (bool, error) = (kevy.State).Persist
var _ func(_ *kevy.State) kevy.Point = (*kevy.State).Point
var _ func(_ kevy.State, key string) (element []byte, ok bool, err error) = (kevy.State).RPop
var _ func(_ kevy.State, key string, n int64) ([][]byte, error) = (kevy.State).RPopN
var _ func(_ kevy.State, key string, elements ...[]byte) (int64, error) = (kevy.State).RPush
var _ func(_ kevy.State) (key string, ok bool, err error) = (kevy.State).RandomKey
var _ func(_ kevy.State, o kevy.RangeOptions) iter.Seq2[kevy.Item, error] = (kevy.State).Range
var _ func(_ kevy.State, key string, newKey string) error = (kevy.State).Rename
var _ func(_ kevy.State, key string, newKey string) (bool, error) = (kevy.State).RenameNX
var _ func(_ kevy.State, key string, members ...string) (int64, error) = (kevy.State).SAdd
var _ func(_ kevy.State, key string) (int64, error) = (kevy.State).SCard
var _ func(_ kevy.State, keys ...string) ([]string, error) = (kevy.State).SDiff
var _ func(_ kevy.State, dst string, keys ...string) (int64, error) = (kevy.State).SDiffStore
var _ func(_ kevy.State, key string, member string) (bool, error) = (kevy.State).SHas
var _ func(_ kevy.State, keys ...string) ([]string, error) = (kevy.State).SInter
var _ func(_ kevy.State, dst string, keys ...string) (int64, error) = (kevy.State).SInterStore
var _ func(_ kevy.State, key string) ([]string, error) = (kevy.State).SMembers
var _ func(_ kevy.State, src string, dst string, member string) (bool, error) = (kevy.State).SMove
var _ func(_ kevy.State, key string) (member string, ok bool, err error) = (kevy.State).SPop
var _ func(_ kevy.State, key string, n int64) ([]string, error) = (kevy.State).SPopN
var _ func(_ kevy.State, key string, n int64) ([]string, error) = (kevy.State).SRandMembers
var _ func(_ kevy.State, key string, members ...string) (int64, error) = (kevy.State).SRem
var _ func(_ kevy.State, key string, pattern string) iter.Seq2[string, error] = (kevy.State).SScan
var _ func(_ kevy.State, keys ...string) ([]string, error) = (kevy.State).SUnion
var _ func(_ kevy.State, dst string, keys ...string) (int64, error) = (kevy.State).SUnionStore
var _ func(_ kevy.State, pattern string) iter.Seq2[string, error] = (kevy.State).Scan
var _ func(_ kevy.State, key string, value []byte) error = (kevy.State).Set
var _ func(_ kevy.State, key string, offset int64, bit bool) (old bool, err error) = (kevy.State).SetBit
var _ func(_ kevy.State, key string, value []byte, ttl time.Duration) error = (kevy.State).SetEx
var _ func(_ kevy.State, key string, value []byte) (stored bool, err error) = (kevy.State).SetNX
var _ func(_ kevy.State, key string, offset int64, value []byte) (int64, error) = (kevy.State).SetRange
var _ func(_ kevy.State, key string, value []byte, o kevy.SetOptions) (stored bool, err error) = (kevy.State).SetWith
var _ func(_ kevy.State, key string) (int64, error) = (kevy.State).StrLen
var _ func(_ kevy.State, a int, b int) error = (kevy.State).SwapDB
var _ func(_ kevy.State, key string) (left time.Duration, expires bool, exists bool, err error) = (kevy.State).TTL
var _ func(_ kevy.State, key string) (string, error) = (kevy.State).Type
var _ func(_ kevy.State, key string, group string, ids ...string) (int64, error) = (kevy.State).XAck
var _ func(_ kevy.State, key string, id string, fields ...string) (string, error) = (kevy.State).XAdd
var _ func(_ kevy.State, key string, group string, consumer string, idle time.Duration, start string, count int64) (claimed []kevy.Entry, next string, err error) = (kevy.State).XAutoClaim
var _ func(_ kevy.State, key string, ids ...string) (int64, error) = (kevy.State).XDel
var _ func(_ kevy.State, key string, group string, from string) error = (kevy.State).XGroupCreate
var _ func(_ kevy.State, key string, group string) (bool, error) = (kevy.State).XGroupDestroy
var _ func(_ kevy.State, key string) (int64, error) = (kevy.State).XLen
var _ func(_ kevy.State, key string, group string, count int64) ([]kevy.Pending, error) = (kevy.State).XPending
var _ func(_ kevy.State, key string, from string, to string, count int64) ([]kevy.Entry, error) = (kevy.State).XRange
var _ func(_ kevy.State, key string, group string, consumer string, count int64) ([]kevy.Entry, error) = (kevy.State).XReadGroup
var _ func(_ kevy.State, key string, from string, to string, count int64) ([]kevy.Entry, error) = (kevy.State).XRevRange
var _ func(_ kevy.State, key string, n int64) (int64, error) = (kevy.State).XTrim
var _ func(_ kevy.State, key string, members ...kevy.Scored) (int64, error) = (kevy.State).ZAdd
var _ func(_ kevy.State, key string, members ...kevy.Scored) (int64, error) = (kevy.State).ZAddGT
var _ func(_ kevy.State, key string, members ...kevy.Scored) (int64, error) = (kevy.State).ZAddLT
var _ func(_ kevy.State, key string, members ...kevy.Scored) (int64, error) = (kevy.State).ZAddNX
var _ func(_ kevy.State, key string) (int64, error) = (kevy.State).ZCard
var _ func(_ kevy.State, key string, lo float64, hi float64) (int64, error) = (kevy.State).ZCount
var _ func(_ kevy.State, key string, member string, by float64) (float64, error) = (kevy.State).ZIncr
var _ func(_ kevy.State, dst string, keys ...string) (int64, error) = (kevy.State).ZInterStore
var _ func(_ kevy.State, key string) (m kevy.Scored, ok bool, err error) = (kevy.State).ZPopMax
var _ func(_ kevy.State, key string, n int64) ([]kevy.Scored, error) = (kevy.State).ZPopMaxN
var _ func(_ kevy.State, key string) (m kevy.Scored, ok bool, err error) = (kevy.State).ZPopMin
var _ func(_ kevy.State, key string, n int64) ([]kevy.Scored, error) = (kevy.State).ZPopMinN
var _ func(_ kevy.State, key string, start int64, stop int64) ([]kevy.Scored, error) = (kevy.State).ZRange
var _ func(_ kevy.State, key string, lo float64, hi float64) ([]kevy.Scored, error) = (kevy.State).ZRangeByScore
var _ func(_ kevy.State, key string, lo float64, hi float64, n int64) ([]kevy.Scored, error) = (kevy.State).ZRangeByScoreN
var _ func(_ kevy.State, key string, member string) (rank int64, ok bool, err error) = (kevy.State).ZRank
var _ func(_ kevy.State, key string, members ...string) (int64, error) = (kevy.State).ZRem
var _ func(_ kevy.State, key string, start int64, stop int64) (int64, error) = (kevy.State).ZRemRangeByRank
var _ func(_ kevy.State, key string, lo float64, hi float64) (int64, error) = (kevy.State).ZRemRangeByScore
var _ func(_ kevy.State, key string, start int64, stop int64) ([]kevy.Scored, error) = (kevy.State).ZRevRange
var _ func(_ kevy.State, key string, lo float64, hi float64, n int64) ([]kevy.Scored, error) = (kevy.State).ZRevRangeByScoreN
var _ func(_ kevy.State, key string, member string) (rank int64, ok bool, err error) = (kevy.State).ZRevRank
var _ func(_ kevy.State, key string, pattern string) iter.Seq2[kevy.Scored, error] = (kevy.State).ZScan
var _ func(_ kevy.State, key string, member string) (f float64, ok bool, err error) = (kevy.State).ZScore
var _ func(_ kevy.State, dst string, keys ...string) (int64, error) = (kevy.State).ZUnionStore

type _ = kevy.Stats

var _ *int64 = &new(kevy.Stats).Keys
var _ *int64 = &new(kevy.Stats).Expires
var _ *int64 = &new(kevy.Stats).Expired
var _ *int64 = &new(kevy.Stats).Evicted
var _ *int64 = &new(kevy.Stats).MemoryBytes
var _ *int64 = &new(kevy.Stats).ViewBytes
var _ *int64 = &new(kevy.Stats).LogBytes
var _ *int64 = &new(kevy.Stats).SnapshotBytes
var _ *time.Time = &new(kevy.Stats).LastSnapshot
var _ *error = &new(kevy.Stats).WriteErr
var _ *error = &new(kevy.Stats).BackgroundErr
var _ map[kevy.Stats]int

type _ = kevy.Store

var _ *kevy.Commands = &new(kevy.Store).Commands
var _ *kevy.Blocking = &new(kevy.Store).Blocking
var _ func(_ *kevy.Store, ctx context.Context, since kevy.Point, until kevy.Point) ([]kevy.Activity, error) = (*kevy.Store).Activity
var _ func(_ kevy.Store, key string, value []byte) (int64, error) = (kevy.Store).Append
var _ func(_ *kevy.Store, p kevy.Point) kevy.Commands = (*kevy.Store).At
var _ func(_ kevy.Store, ctx context.Context, src string, dst string, from kevy.End, to kevy.End) (element []byte, err error) = (kevy.Store).BLMove
var _ func(_ kevy.Store, ctx context.Context, keys ...string) (key string, element []byte, err error) = (kevy.Store).BLPop
var _ func(_ kevy.Store, ctx context.Context, keys ...string) (key string, element []byte, err error) = (kevy.Store).BRPop
var _ func(_ kevy.Store, ctx context.Context, key string, after string, count int64) ([]kevy.Entry, error) = (kevy.Store).BXRead
var _ func(_ kevy.Store, ctx context.Context, key string, group string, consumer string, count int64) ([]kevy.Entry, error) = (kevy.Store).BXReadGroup
var _ func(_ kevy.Store, ctx context.Context, keys ...string) (key string, m kevy.Scored, err error) = (kevy.Store).BZPopMax
var _ func(_ kevy.Store, ctx context.Context, keys ...string) (key string, m kevy.Scored, err error) = (kevy.Store).BZPopMin
var _ func(_ kevy.Store, key string) (int64, error) = (kevy.Store).BitCount
var _ func(_ *kevy.Store, at kevy.FeedPosition, limit int, prefixes ...[]byte) (kevy.Batch, error) = (*kevy.Store).ChangesFrom
var _ func(_ *kevy.Store, start []byte, limit int, prefixes ...[]byte) (kevy.Scan, error) = (*kevy.Store).ChangesScan
var _ func(_ *kevy.Store, cursor log.Cursor, limit int, prefixes ...[]byte) (kevy.Batch, error) = (*kevy.Store).ChangesSince
var _ func(_ *kevy.Store) (log.Cursor, error) = (*kevy.Store).ChangesTail
var _ func(_ *kevy.Store) error = (*kevy.Store).Close
var _ func(_ kevy.Store, src string, dst string, replace bool) (bool, error) = (kevy.Store).Copy
var _ func(_ *kevy.Store, n int) kevy.DB = (*kevy.Store).DB
var _ func(_ kevy.Store) (int64, error) = (kevy.Store).DBSize
var _ func(_ kevy.Store, keys ...string) (int64, error) = (kevy.Store).Del
var _ func(_ kevy.Store, prefix []byte) (keys int64, digest string, err error) = (kevy.Store).Digest
var _ func(_ kevy.Store, args ...any) (reply any, err error) = (kevy.Store).Do
var _ func(_ kevy.Store, ctx context.Context, args ...any) (reply any, err error) = (kevy.Store).DoContext
var _ func(_ kevy.Store, script string, keys []string, args ...any) (reply any, err error) = (kevy.Store).Eval
var _ func(_ *kevy.Store, ctx context.Context, position string, o kevy.EventOptions) (kevy.EventBatch, error) = (*kevy.Store).Events
var _ func(_ kevy.Store, keys ...string) (int64, error) = (kevy.Store).Exists
var _ func(_ kevy.Store, key string, ttl time.Duration) (bool, error) = (kevy.Store).Expire
var _ func(_ kevy.Store, key string, at time.Time) (bool, error) = (kevy.Store).ExpireAt
var _ func(_ *kevy.Store) int = (*kevy.Store).FeedShards
var _ func(_ kevy.Store) error = (kevy.Store).FlushAll
var _ func(_ kevy.Store) error = (kevy.Store).FlushDB
var _ func(_ *kevy.Store, ctx context.Context, cursor log.Cursor, prefixes ...[]byte) iter.Seq2[kevy.Change, error] = (*kevy.Store).Follow
var _ func(_ *kevy.Store, ctx context.Context, at kevy.FeedPosition, prefixes ...[]byte) iter.Seq2[kevy.Change, error] = (*kevy.Store).FollowFrom
var _ func(_ *kevy.Store, ctx context.Context, before kevy.Point) (from time.Time, err error) = (*kevy.Store).Forget
var _ func(_ kevy.Store, key string, places ...kevy.Place) (int64, error) = (kevy.Store).GeoAdd
var _ func(_ kevy.Store, key string, a string, b string) (metres float64, ok bool, err error) = (kevy.Store).GeoDist
var _ func(_ kevy.Store, key string, member string) (p kevy.Place, ok bool, err error) = (kevy.Store).GeoPos
var _ func(_ kevy.Store, key string, lon float64, lat float64, radius float64, n int64) ([]kevy.Place, error) = (kevy.Store).GeoSearchN
var _ func(_ kevy.Store, key string) (value []byte, ok bool, err error) = (kevy.Store).Get
var _ func(_ kevy.Store, key string, offset int64) (bool, error) = (kevy.Store).GetBit
var _ func(_ kevy.Store, key string) (old []byte, ok bool, err error) = (kevy.Store).GetDel
var _ func(_ kevy.Store, key string, ttl time.Duration) (value []byte, ok bool, err error) = (kevy.Store).GetEx
var _ func(_ kevy.Store, key string, start int64, end int64) ([]byte, error) = (kevy.Store).GetRange
var _ func(_ kevy.Store, key string, value []byte) (old []byte, ok bool, err error) = (kevy.Store).GetSet
var _ func(_ kevy.Store, key string, fields ...string) (int64, error) = (kevy.Store).HDel
var _ func(_ kevy.Store, key string, field string, ttl time.Duration) (bool, error) = (kevy.Store).HExpire
var _ func(_ kevy.Store, key string, field string) (value []byte, ok bool, err error) = (kevy.Store).HGet
var _ func(_ kevy.Store, key string) (map[string][]byte, error) = (kevy.Store).HGetAll
var _ func(_ kevy.Store, key string, field string) (bool, error) = (kevy.Store).HHas
var _ func(_ kevy.Store, key string, field string, by int64) (int64, error) = (kevy.Store).HIncr
var _ func(_ kevy.Store, key string, field string, by float64) (float64, error) = (kevy.Store).HIncrFloat
var _ func(_ kevy.Store, key string) ([]string, error) = (kevy.Store).HKeys
var _ func(_ kevy.Store, key string) (int64, error) = (kevy.Store).HLen
var _ func(_ kevy.Store, key string, fields ...string) ([][]byte, error) = (kevy.Store).HMGet
var _ func(_ kevy.Store, key string, pattern string) iter.Seq2[kevy.Field, error] = (kevy.Store).HScan
var _ func(_ kevy.Store, key string, fields map[string][]byte) (int64, error) = (kevy.Store).HSet
var _ func(_ kevy.Store, key string, field string, value []byte) (stored bool, err error) = (kevy.Store).HSetNX
var _ func(_ kevy.Store, key string) ([][]byte, error) = (kevy.Store).HVals
var _ func(_ kevy.Store, key string, by int64) (int64, error) = (kevy.Store).Incr
var _ func(_ kevy.Store, key string, by float64) (float64, error) = (kevy.Store).IncrFloat
var _ func(_ kevy.Store, prefix []byte) (kevy.PrefixInfo, error) = (kevy.Store).InfoPrefix
var _ func(_ kevy.Store, pattern string) ([]string, error) = (kevy.Store).Keys
var _ func(_ kevy.Store, key string, i int64) (element []byte, ok bool, err error) = (kevy.Store).LIndex
var _ func(_ kevy.Store, key string, pivot []byte, element []byte) (int64, error) = (kevy.Store).LInsertAfter
var _ func(_ kevy.Store, key string, pivot []byte, element []byte) (int64, error) = (kevy.Store).LInsertBefore
var _ func(_ kevy.Store, key string) (int64, error) = (kevy.Store).LLen
var _ func(_ kevy.Store, src string, dst string, from kevy.End, to kevy.End) (element []byte, ok bool, err error) = (kevy.Store).LMove
var _ func(_ kevy.Store, key string) (element []byte, ok bool, err error) = (kevy.Store).LPop
var _ func(_ kevy.Store, key string, n int64) ([][]byte, error) = (kevy.Store).LPopN
var _ func(_ kevy.Store, key string, element []byte) (i int64, ok bool, err error) = (kevy.Store).LPos
var _ func(_ kevy.Store, key string, elements ...[]byte) (int64, error) = (kevy.Store).LPush
var _ func(_ kevy.Store, key string, start int64, stop int64) ([][]byte, error) = (kevy.Store).LRange
var _ func(_ kevy.Store, key string, n int64, element []byte) (int64, error) = (kevy.Store).LRem
var _ func(_ kevy.Store, key string, i int64, element []byte) error = (kevy.Store).LSet
var _ func(_ kevy.Store, key string, start int64, stop int64) error = (kevy.Store).LTrim
var _ func(_ *kevy.Store, l *loan.Loan) (kevy.Config, error) = (*kevy.Store).Lend
var _ func(_ kevy.Store, keys ...string) ([][]byte, error) = (kevy.Store).MGet
var _ func(_ kevy.Store, pairs map[string][]byte) error = (kevy.Store).MSet
var _ func(_ kevy.Store, pairs map[string][]byte) (stored bool, err error) = (kevy.Store).MSetNX
var _ func(_ *kevy.Store) feed.Source = (*kevy.Store).MirrorSource
var _ func(_ kevy.Store, key string, db int) (bool, error) = (kevy.Store).Move
var _ func(_ *kevy.Store, client string) kevy.DB = (*kevy.Store).Named
var _ func(_ kevy.Store, key string, elements ...string) (changed bool, err error) = (kevy.Store).PFAdd
var _ func(_ kevy.Store, keys ...string) (int64, error) = (kevy.Store).PFCount
var _ func(_ kevy.Store, dst string, keys ...string) error = (kevy.Store).PFMerge
var _ func(_ kevy.Store, key string) (bool, error) = (kevy.Store).Persist
var _ func(_ *kevy.Store) (kevy.Point, error) = (*kevy.Store).Point
var _ func(_ *kevy.Store, p kevy.Point, keys ...string) (changed int, err error) = (*kevy.Store).PutBack
var _ func(_ *kevy.Store, p kevy.Point, prefix string) (changed int, err error) = (*kevy.Store).PutBackPrefix
var _ func(_ kevy.Store, key string) (element []byte, ok bool, err error) = (kevy.Store).RPop
var _ func(_ kevy.Store, key string, n int64) ([][]byte, error) = (kevy.Store).RPopN
var _ func(_ kevy.Store, key string, elements ...[]byte) (int64, error) = (kevy.Store).RPush
var _ func(_ kevy.Store) (key string, ok bool, err error) = (kevy.Store).RandomKey
var _ func(_ kevy.Store, o kevy.RangeOptions) iter.Seq2[kevy.Item, error] = (kevy.Store).Range
var _ func(_ kevy.Store, key string, newKey string) error = (kevy.Store).Rename
var _ func(_ kevy.Store, key string, newKey string) (bool, error) = (kevy.Store).RenameNX
var _ func(_ *kevy.Store) kevy.ReplicaStatus = (*kevy.Store).Replica
var _ func(_ kevy.Store, key string, members ...string) (int64, error) = (kevy.Store).SAdd
var _ func(_ kevy.Store, key string) (int64, error) = (kevy.Store).SCard
var _ func(_ kevy.Store, keys ...string) ([]string, error) = (kevy.Store).SDiff
var _ func(_ kevy.Store, dst string, keys ...string) (int64, error) = (kevy.Store).SDiffStore
var _ func(_ kevy.Store, key string, member string) (bool, error) = (kevy.Store).SHas
var _ func(_ kevy.Store, keys ...string) ([]string, error) = (kevy.Store).SInter
var _ func(_ kevy.Store, dst string, keys ...string) (int64, error) = (kevy.Store).SInterStore
var _ func(_ kevy.Store, key string) ([]string, error) = (kevy.Store).SMembers
var _ func(_ kevy.Store, src string, dst string, member string) (bool, error) = (kevy.Store).SMove
var _ func(_ kevy.Store, key string) (member string, ok bool, err error) = (kevy.Store).SPop
var _ func(_ kevy.Store, key string, n int64) ([]string, error) = (kevy.Store).SPopN
var _ func(_ kevy.Store, key string, n int64) ([]string, error) = (kevy.Store).SRandMembers
var _ func(_ kevy.Store, key string, members ...string) (int64, error) = (kevy.Store).SRem
var _ func(_ kevy.Store, key string, pattern string) iter.Seq2[string, error] = (kevy.Store).SScan
var _ func(_ kevy.Store, keys ...string) ([]string, error) = (kevy.Store).SUnion
var _ func(_ kevy.Store, dst string, keys ...string) (int64, error) = (kevy.Store).SUnionStore
var _ func(_ kevy.Store, pattern string) iter.Seq2[string, error] = (kevy.Store).Scan
var _ func(_ kevy.Store, key string, value []byte) error = (kevy.Store).Set
var _ func(_ kevy.Store, key string, offset int64, bit bool) (old bool, err error) = (kevy.Store).SetBit
var _ func(_ kevy.Store, key string, value []byte, ttl time.Duration) error = (kevy.Store).SetEx
var _ func(_ kevy.Store, key string, value []byte) (stored bool, err error) = (kevy.Store).SetNX
var _ func(_ kevy.Store, key string, offset int64, value []byte) (int64, error) = (kevy.Store).SetRange
var _ func(_ kevy.Store, key string, value []byte, o kevy.SetOptions) (stored bool, err error) = (kevy.Store).SetWith
var _ func(_ *kevy.Store, n int) kevy.Shard = (*kevy.Store).Shard
var _ func(_ *kevy.Store) error = (*kevy.Store).Snapshot
var _ func(_ *kevy.Store) (kevy.Stats, error) = (*kevy.Store).Stats
var _ func(_ kevy.Store, key string) (int64, error) = (kevy.Store).StrLen
var _ func(_ kevy.Store, a int, b int) error = (kevy.Store).SwapDB
var _ func(_ kevy.Store, key string) (left time.Duration, expires bool, exists bool, err error) = (kevy.Store).TTL
var _ func(_ kevy.Store, key string) (string, error) = (kevy.Store).Type
var _ func(_ *kevy.Store, ctx context.Context, which kevy.Undo) (*kevy.UndoResult, error) = (*kevy.Store).Undo
var _ func(_ *kevy.Store, fn func(tx *kevy.Tx) error) error = (*kevy.Store).Update
var _ func(_ *kevy.Store, key string, before log.Cursor, count int) ([]kevy.Version, error) = (*kevy.Store).Versions
var _ func(_ *kevy.Store, fn func(tx *kevy.Tx) error) error = (*kevy.Store).View
var _ func(_ *kevy.Store, ctx context.Context) error = (*kevy.Store).WaitReplica
var _ func(_ kevy.Store, key string, group string, ids ...string) (int64, error) = (kevy.Store).XAck
var _ func(_ kevy.Store, key string, id string, fields ...string) (string, error) = (kevy.Store).XAdd
var _ func(_ kevy.Store, key string, group string, consumer string, idle time.Duration, start string, count int64) (claimed []kevy.Entry, next string, err error) = (kevy.Store).XAutoClaim
var _ func(_ kevy.Store, key string, ids ...string) (int64, error) = (kevy.Store).XDel
var _ func(_ kevy.Store, key string, group string, from string) error = (kevy.Store).XGroupCreate
var _ func(_ kevy.Store, key string, group string) (bool, error) = (kevy.Store).XGroupDestroy
var _ func(_ kevy.Store, key string) (int64, error) = (kevy.Store).XLen
var _ func(_ kevy.Store, key string, group string, count int64) ([]kevy.Pending, error) = (kevy.Store).XPending
var _ func(_ kevy.Store, key string, from string, to string, count int64) ([]kevy.Entry, error) = (kevy.Store).XRange
var _ func(_ kevy.Store, key string, group string, consumer string, count int64) ([]kevy.Entry, error) = (kevy.Store).XReadGroup
var _ func(_ kevy.Store, key string, from string, to string, count int64) ([]kevy.Entry, error) = (kevy.Store).XRevRange
var _ func(_ kevy.Store, key string, n int64) (int64, error) = (kevy.Store).XTrim
var _ func(_ kevy.Store, key string, members ...kevy.Scored) (int64, error) = (kevy.Store).ZAdd
var _ func(_ kevy.Store, key string, members ...kevy.Scored) (int64, error) = (kevy.Store).ZAddGT
var _ func(_ kevy.Store, key string, members ...kevy.Scored) (int64, error) = (kevy.Store).ZAddLT
var _ func(_ kevy.Store, key string, members ...kevy.Scored) (int64, error) = (kevy.Store).ZAddNX
var _ func(_ kevy.Store, key string) (int64, error) = (kevy.Store).ZCard
var _ func(_ kevy.Store, key string, lo float64, hi float64) (int64, error) = (kevy.Store).ZCount
var _ func(_ kevy.Store, key string, member string, by float64) (float64, error) = (kevy.Store).ZIncr
var _ func(_ kevy.Store, dst string, keys ...string) (int64, error) = (kevy.Store).ZInterStore
var _ func(_ kevy.Store, key string) (m kevy.Scored, ok bool, err error) = (kevy.Store).ZPopMax
var _ func(_ kevy.Store, key string, n int64) ([]kevy.Scored, error) = (kevy.Store).ZPopMaxN
var _ func(_ kevy.Store, key string) (m kevy.Scored, ok bool, err error) = (kevy.Store).ZPopMin
var _ func(_ kevy.Store, key string, n int64) ([]kevy.Scored, error) = (kevy.Store).ZPopMinN
var _ func(_ kevy.Store, key string, start int64, stop int64) ([]kevy.Scored, error) = (kevy.Store).ZRange
var _ func(_ kevy.Store, key string, lo float64, hi float64) ([]kevy.Scored, error) = (kevy.Store).ZRangeByScore
var _ func(_ kevy.Store, key string, lo float64, hi float64, n int64) ([]kevy.Scored, error) = (kevy.Store).ZRangeByScoreN
var _ func(_ kevy.Store, key string, member string) (rank int64, ok bool, err error) = (kevy.Store).ZRank
var _ func(_ kevy.Store, key string, members ...string) (int64, error) = (kevy.Store).ZRem
var _ func(_ kevy.Store, key string, start int64, stop int64) (int64, error) = (kevy.Store).ZRemRangeByRank
var _ func(_ kevy.Store, key string, lo float64, hi float64) (int64, error) = (kevy.Store).ZRemRangeByScore
var _ func(_ kevy.Store, key string, start int64, stop int64) ([]kevy.Scored, error) = (kevy.Store).ZRevRange
var _ func(_ kevy.Store, key string, lo float64, hi float64, n int64) ([]kevy.Scored, error) = (kevy.Store).ZRevRangeByScoreN
var _ func(_ kevy.Store, key string, member string) (rank int64, ok bool, err error) = (kevy.Store).ZRevRank
var _ func(_ kevy.Store, key string, pattern string) iter.Seq2[kevy.Scored, error] = (kevy.Store).ZScan
var _ func(_ kevy.Store, key string, member string) (f float64, ok bool, err error) = (kevy.Store).ZScore
var _ func(_ kevy.Store, dst string, keys ...string) (int64, error) = (kevy.Store).ZUnionStore
var _ kevy.End = kevy.Tail
var _ = map[bool]int{false: 0, kevy.Tail == "RIGHT": 1}

type _ = kevy.Tx

var _ *kevy.Commands = &new(kevy.Tx).Commands
var _ map[kevy.Tx]int
var _ func(_ kevy.Tx, key string, value []byte) (int64, error) = (kevy.Tx).Append
var _ func(_ kevy.Tx, key string) (int64, error) = (kevy.Tx).BitCount
var _ func(_ kevy.Tx, src string, dst string, replace bool) (bool, error) = (kevy.Tx).Copy
var _ func(_ *kevy.Tx, n int) kevy.Commands = (*kevy.Tx).DB
var _ func(_ kevy.Tx) (int64, error) = (kevy.Tx).DBSize
var _ func(_ kevy.Tx, keys ...string) (int64, error) = (kevy.Tx).Del
var _ func(_ kevy.Tx, prefix []byte) (keys int64, digest string, err error) = (kevy.Tx).Digest
var _ func(_ kevy.Tx, args ...any) (reply any, err error) = (kevy.Tx).Do
var _ func(_ kevy.Tx, script string, keys []string, args ...any) (reply any, err error) = (kevy.Tx).Eval
var _ func(_ kevy.Tx, keys ...string) (int64, error) = (kevy.Tx).Exists
var _ func(_ kevy.Tx, key string, ttl time.Duration) (bool, error) = (kevy.Tx).Expire
var _ func(_ kevy.Tx, key string, at time.Time) (bool, error) = (kevy.Tx).ExpireAt
var _ func(_ kevy.Tx) error = (kevy.Tx).FlushAll
var _ func(_ kevy.Tx) error = (kevy.Tx).FlushDB
var _ func(_ kevy.Tx, key string, places ...kevy.Place) (int64, error) = (kevy.Tx).GeoAdd
var _ func(_ kevy.Tx, key string, a string, b string) (metres float64, ok bool, err error) = (kevy.Tx).GeoDist
var _ func(_ kevy.Tx, key string, member string) (p kevy.Place, ok bool, err error) = (kevy.Tx).GeoPos
var _ func(_ kevy.Tx, key string, lon float64, lat float64, radius float64, n int64) ([]kevy.Place, error) = (kevy.Tx).GeoSearchN
var _ func(_ kevy.Tx, key string) (value []byte, ok bool, err error) = (kevy.Tx).Get
var _ func(_ kevy.Tx, key string, offset int64) (bool, error) = (kevy.Tx).GetBit
var _ func(_ kevy.Tx, key string) (old []byte, ok bool, err error) = (kevy.Tx).GetDel
var _ func(_ kevy.Tx, key string, ttl time.Duration) (value []byte, ok bool, err error) = (kevy.Tx).GetEx
var _ func(_ kevy.Tx, key string, start int64, end int64) ([]byte, error) = (kevy.Tx).GetRange
var _ func(_ kevy.Tx, key string, value []byte) (old []byte, ok bool, err error) = (kevy.Tx).GetSet
var _ func(_ kevy.Tx, key string, fields ...string) (int64, error) = (kevy.Tx).HDel
var _ func(_ kevy.Tx, key string, field string, ttl time.Duration) (bool, error) = (kevy.Tx).HExpire
var _ func(_ kevy.Tx, key string, field string) (value []byte, ok bool, err error) = (kevy.Tx).HGet
var _ func(_ kevy.Tx, key string) (map[string][]byte, error) = (kevy.Tx).HGetAll
var _ func(_ kevy.Tx, key string, field string) (bool, error) = (kevy.Tx).HHas
var _ func(_ kevy.Tx, key string, field string, by int64) (int64, error) = (kevy.Tx).HIncr
var _ func(_ kevy.Tx, key string, field string, by float64) (float64, error) = (kevy.Tx).HIncrFloat
var _ func(_ kevy.Tx, key string) ([]string, error) = (kevy.Tx).HKeys
var _ func(_ kevy.Tx, key string) (int64, error) = (kevy.Tx).HLen
var _ func(_ kevy.Tx, key string, fields ...string) ([][]byte, error) = (kevy.Tx).HMGet
var _ func(_ kevy.Tx, key string, pattern string) iter.Seq2[kevy.Field, error] = (kevy.Tx).HScan
var _ func(_ kevy.Tx, key string, fields map[string][]byte) (int64, error) = (kevy.Tx).HSet
var _ func(_ kevy.Tx, key string, field string, value []byte) (stored bool, err error) = (kevy.Tx).HSetNX
var _ func(_ kevy.Tx, key string) ([][]byte, error) = (kevy.Tx).HVals
var _ func(_ kevy.Tx, key string, by int64) (int64, error) = (kevy.Tx).Incr
var _ func(_ kevy.Tx, key string, by float64) (float64, error) = (kevy.Tx).IncrFloat
var _ func(_ kevy.Tx, prefix []byte) (kevy.PrefixInfo, error) = (kevy.Tx).InfoPrefix
var _ func(_ kevy.Tx, pattern string) ([]string, error) = (kevy.Tx).Keys
var _ func(_ kevy.Tx, key string, i int64) (element []byte, ok bool, err error) = (kevy.Tx).LIndex
var _ func(_ kevy.Tx, key string, pivot []byte, element []byte) (int64, error) = (kevy.Tx).LInsertAfter
var _ func(_ kevy.Tx, key string, pivot []byte, element []byte) (int64, error) = (kevy.Tx).LInsertBefore
var _ func(_ kevy.Tx, key string) (int64, error) = (kevy.Tx).LLen
var _ func(_ kevy.Tx, src string, dst string, from kevy.End, to kevy.End) (element []byte, ok bool, err error) = (kevy.Tx).LMove
var _ func(_ kevy.Tx, key string) (element []byte, ok bool, err error) = (kevy.Tx).LPop
var _ func(_ kevy.Tx, key string, n int64) ([][]byte, error) = (kevy.Tx).LPopN
var _ func(_ kevy.Tx, key string, element []byte) (i int64, ok bool, err error) = (kevy.Tx).LPos
var _ func(_ kevy.Tx, key string, elements ...[]byte) (int64, error) = (kevy.Tx).LPush
var _ func(_ kevy.Tx, key string, start int64, stop int64) ([][]byte, error) = (kevy.Tx).LRange
var _ func(_ kevy.Tx, key string, n int64, element []byte) (int64, error) = (kevy.Tx).LRem
var _ func(_ kevy.Tx, key string, i int64, element []byte) error = (kevy.Tx).LSet
var _ func(_ kevy.Tx, key string, start int64, stop int64) error = (kevy.Tx).LTrim
var _ func(_ kevy.Tx, keys ...string) ([][]byte, error) = (kevy.Tx).MGet
var _ func(_ kevy.Tx, pairs map[string][]byte) error = (kevy.Tx).MSet
var _ func(_ kevy.Tx, pairs map[string][]byte) (stored bool, err error) = (kevy.Tx).MSetNX
var _ func(_ kevy.Tx, key string, db int) (bool, error) = (kevy.Tx).Move
var _ func(_ kevy.Tx, key string, elements ...string) (changed bool, err error) = (kevy.Tx).PFAdd
var _ func(_ kevy.Tx, keys ...string) (int64, error) = (kevy.Tx).PFCount
var _ func(_ kevy.Tx, dst string, keys ...string) error = (kevy.Tx).PFMerge
var _ func(_ kevy.Tx, key string) (bool, error) = (kevy.Tx).Persist
var _ func(_ kevy.Tx, key string) (element []byte, ok bool, err error) = (kevy.Tx).RPop
var _ func(_ kevy.Tx, key string, n int64) ([][]byte, error) = (kevy.Tx).RPopN
var _ func(_ kevy.Tx, key string, elements ...[]byte) (int64, error) = (kevy.Tx).RPush
var _ func(_ kevy.Tx) (key string, ok bool, err error) = (kevy.Tx).RandomKey
var _ func(_ kevy.Tx, o kevy.RangeOptions) iter.Seq2[kevy.Item, error] = (kevy.Tx).Range
var _ func(_ kevy.Tx, key string, newKey string) error = (kevy.Tx).Rename
var _ func(_ kevy.Tx, key string, newKey string) (bool, error) = (kevy.Tx).RenameNX
var _ func(_ kevy.Tx, key string, members ...string) (int64, error) = (kevy.Tx).SAdd
var _ func(_ kevy.Tx, key string) (int64, error) = (kevy.Tx).SCard
var _ func(_ kevy.Tx, keys ...string) ([]string, error) = (kevy.Tx).SDiff
var _ func(_ kevy.Tx, dst string, keys ...string) (int64, error) = (kevy.Tx).SDiffStore
var _ func(_ kevy.Tx, key string, member string) (bool, error) = (kevy.Tx).SHas
var _ func(_ kevy.Tx, keys ...string) ([]string, error) = (kevy.Tx).SInter
var _ func(_ kevy.Tx, dst string, keys ...string) (int64, error) = (kevy.Tx).SInterStore
var _ func(_ kevy.Tx, key string) ([]string, error) = (kevy.Tx).SMembers
var _ func(_ kevy.Tx, src string, dst string, member string) (bool, error) = (kevy.Tx).SMove
var _ func(_ kevy.Tx, key string) (member string, ok bool, err error) = (kevy.Tx).SPop
var _ func(_ kevy.Tx, key string, n int64) ([]string, error) = (kevy.Tx).SPopN
var _ func(_ kevy.Tx, key string, n int64) ([]string, error) = (kevy.Tx).SRandMembers
var _ func(_ kevy.Tx, key string, members ...string) (int64, error) = (kevy.Tx).SRem
var _ func(_ kevy.Tx, key string, pattern string) iter.Seq2[string, error] = (kevy.Tx).SScan
var _ func(_ kevy.Tx, keys ...string) ([]string, error) = (kevy.Tx).SUnion
var _ func(_ kevy.Tx, dst string, keys ...string) (int64, error) = (kevy.Tx).SUnionStore
var _ func(_ kevy.Tx, pattern string) iter.Seq2[string, error] = (kevy.Tx).Scan
var _ func(_ kevy.Tx, key string, value []byte) error = (kevy.Tx).Set
var _ func(_ kevy.Tx, key string, offset int64, bit bool) (old bool, err error) = (kevy.Tx).SetBit
var _ func(_ kevy.Tx, key string, value []byte, ttl time.Duration) error = (kevy.Tx).SetEx
var _ func(_ kevy.Tx, key string, value []byte) (stored bool, err error) = (kevy.Tx).SetNX
var _ func(_ kevy.Tx, key string, offset int64, value []byte) (int64, error) = (kevy.Tx).SetRange
var _ func(_ kevy.Tx, key string, value []byte, o kevy.SetOptions) (stored bool, err error) = (kevy.Tx).SetWith
var _ func(_ kevy.Tx, key string) (int64, error) = (kevy.Tx).StrLen
var _ func(_ kevy.Tx, a int, b int) error = (kevy.Tx).SwapDB
var _ func(_ kevy.Tx, key string) (left time.Duration, expires bool, exists bool, err error) = (kevy.Tx).TTL
var _ func(_ kevy.Tx, key string) (string, error) = (kevy.Tx).Type
var _ func(_ kevy.Tx, key string, group string, ids ...string) (int64, error) = (kevy.Tx).XAck
var _ func(_ kevy.Tx, key string, id string, fields ...string) (string, error) = (kevy.Tx).XAdd
var _ func(_ kevy.Tx, key string, group string, consumer string, idle time.Duration, start string, count int64) (claimed []kevy.Entry, next string, err error) = (kevy.Tx).XAutoClaim
var _ func(_ kevy.Tx, key string, ids ...string) (int64, error) = (kevy.Tx).XDel
var _ func(_ kevy.Tx, key string, group string, from string) error = (kevy.Tx).XGroupCreate
var _ func(_ kevy.Tx, key string, group string) (bool, error) = (kevy.Tx).XGroupDestroy
var _ func(_ kevy.Tx, key string) (int64, error) = (kevy.Tx).XLen
var _ func(_ kevy.Tx, key string, group string, count int64) ([]kevy.Pending, error) = (kevy.Tx).XPending
var _ func(_ kevy.Tx, key string, from string, to string, count int64) ([]kevy.Entry, error) = (kevy.Tx).XRange
var _ func(_ kevy.Tx, key string, group string, consumer string, count int64) ([]kevy.Entry, error) = (kevy.Tx).XReadGroup
var _ func(_ kevy.Tx, key string, from string, to string, count int64) ([]kevy.Entry, error) = (kevy.Tx).XRevRange
var _ func(_ kevy.Tx, key string, n int64) (int64, error) = (kevy.Tx).XTrim
var _ func(_ kevy.Tx, key string, members ...kevy.Scored) (int64, error) = (kevy.Tx).ZAdd
var _ func(_ kevy.Tx, key string, members ...kevy.Scored) (int64, error) = (kevy.Tx).ZAddGT
var _ func(_ kevy.Tx, key string, members ...kevy.Scored) (int64, error) = (kevy.Tx).ZAddLT
var _ func(_ kevy.Tx, key string, members ...kevy.Scored) (int64, error) = (kevy.Tx).ZAddNX
var _ func(_ kevy.Tx, key string) (int64, error) = (kevy.Tx).ZCard
var _ func(_ kevy.Tx, key string, lo float64, hi float64) (int64, error) = (kevy.Tx).ZCount
var _ func(_ kevy.Tx, key string, member string, by float64) (float64, error) = (kevy.Tx).ZIncr
var _ func(_ kevy.Tx, dst string, keys ...string) (int64, error) = (kevy.Tx).ZInterStore
var _ func(_ kevy.Tx, key string) (m kevy.Scored, ok bool, err error) = (kevy.Tx).ZPopMax
var _ func(_ kevy.Tx, key string, n int64) ([]kevy.Scored, error) = (kevy.Tx).ZPopMaxN
var _ func(_ kevy.Tx, key string) (m kevy.Scored, ok bool, err error) = (kevy.Tx).ZPopMin
var _ func(_ kevy.Tx, key string, n int64) ([]kevy.Scored, error) = (kevy.Tx).ZPopMinN
var _ func(_ kevy.Tx, key string, start int64, stop int64) ([]kevy.Scored, error) = (kevy.Tx).ZRange
var _ func(_ kevy.Tx, key string, lo float64, hi float64) ([]kevy.Scored, error) = (kevy.Tx).ZRangeByScore
var _ func(_ kevy.Tx, key string, lo float64, hi float64, n int64) ([]kevy.Scored, error) = (kevy.Tx).ZRangeByScoreN
var _ func(_ kevy.Tx, key string, member string) (rank int64, ok bool, err error) = (kevy.Tx).ZRank
var _ func(_ kevy.Tx, key string, members ...string) (int64, error) = (kevy.Tx).ZRem
var _ func(_ kevy.Tx, key string, start int64, stop int64) (int64, error) = (kevy.Tx).ZRemRangeByRank
var _ func(_ kevy.Tx, key string, lo float64, hi float64) (int64, error) = (kevy.Tx).ZRemRangeByScore
var _ func(_ kevy.Tx, key string, start int64, stop int64) ([]kevy.Scored, error) = (kevy.Tx).ZRevRange
var _ func(_ kevy.Tx, key string, lo float64, hi float64, n int64) ([]kevy.Scored, error) = (kevy.Tx).ZRevRangeByScoreN
var _ func(_ kevy.Tx, key string, member string) (rank int64, ok bool, err error) = (kevy.Tx).ZRevRank
var _ func(_ kevy.Tx, key string, pattern string) iter.Seq2[kevy.Scored, error] = (kevy.Tx).ZScan
var _ func(_ kevy.Tx, key string, member string) (f float64, ok bool, err error) = (kevy.Tx).ZScore
var _ func(_ kevy.Tx, dst string, keys ...string) (int64, error) = (kevy.Tx).ZUnionStore

type _ = kevy.Undo

var _ *kevy.Point = &new(kevy.Undo).Since
var _ *kevy.Point = &new(kevy.Undo).Until
var _ *string = &new(kevy.Undo).Command
var _ *bool = &new(kevy.Undo).Exact
var _ *string = &new(kevy.Undo).Cause
var _ *string = &new(kevy.Undo).Client
var _ *string = &new(kevy.Undo).User
var _ *[]string = &new(kevy.Undo).Clients
var _ *[]string = &new(kevy.Undo).Users
var _ *bool = &new(kevy.Undo).Unnamed
var _ *[]string = &new(kevy.Undo).Addresses
var _ *string = &new(kevy.Undo).ID
var _ *string = &new(kevy.Undo).Prefix
var _ *[]string = &new(kevy.Undo).Prefixes
var _ *[]string = &new(kevy.Undo).Keys
var _ *[]string = &new(kevy.Undo).ExceptPrefixes
var _ **int = &new(kevy.Undo).DB
var _ *bool = &new(kevy.Undo).Whole
var _ *kevy.ConflictPolicy = &new(kevy.Undo).OnConflict
var _ *bool = &new(kevy.Undo).ByField
var _ *bool = &new(kevy.Undo).Partial
var _ *int = &new(kevy.Undo).Count
var _ *bool = &new(kevy.Undo).DryRun

type _ = kevy.UndoPart

var _ *int = &new(kevy.UndoPart).DB
var _ *string = &new(kevy.UndoPart).Key
var _ *string = &new(kevy.UndoPart).Kind
var _ *string = &new(kevy.UndoPart).Name
var _ *string = &new(kevy.UndoPart).Path
var _ **string = &new(kevy.UndoPart).Found
var _ **string = &new(kevy.UndoPart).Former
var _ *bool = &new(kevy.UndoPart).Mergeable
var _ **string = &new(kevy.UndoPart).Merged
var _ *string = &new(kevy.UndoPart).Cause
var _ *string = &new(kevy.UndoPart).Detail
var _ map[kevy.UndoPart]int

type _ = kevy.UndoPrefix

var _ *string = &new(kevy.UndoPrefix).Prefix
var _ *int64 = &new(kevy.UndoPrefix).Keys
var _ *int64 = &new(kevy.UndoPrefix).Conflicts
var _ map[kevy.UndoPrefix]int

type _ = kevy.UndoResult

var _ *string = &new(kevy.UndoResult).ID
var _ *kevy.Point = &new(kevy.UndoResult).Since
var _ *kevy.Point = &new(kevy.UndoResult).Until
var _ *int64 = &new(kevy.UndoResult).Keys
var _ *int64 = &new(kevy.UndoResult).Expired
var _ *int64 = &new(kevy.UndoResult).Conflicts
var _ *int64 = &new(kevy.UndoResult).Mergeable
var _ *int64 = &new(kevy.UndoResult).Resolved
var _ *int64 = &new(kevy.UndoResult).Repairable
var _ *int64 = &new(kevy.UndoResult).Overwritten
var _ *int64 = &new(kevy.UndoResult).Collisions
var _ *int64 = &new(kevy.UndoResult).KeptTransactions
var _ *int64 = &new(kevy.UndoResult).CutTransactions
var _ *[]kevy.UndoPart = &new(kevy.UndoResult).FirstKeys
var _ *[]kevy.UndoPart = &new(kevy.UndoResult).FirstConflicts
var _ *[]kevy.UndoPart = &new(kevy.UndoResult).FirstOverwritten
var _ *[]kevy.UndoPart = &new(kevy.UndoResult).FirstCollisions
var _ *[]kevy.UndoPrefix = &new(kevy.UndoResult).Prefixes
var _ *[]string = &new(kevy.UndoResult).UnknownNames
var _ *[]kevy.UndoWriter = &new(kevy.UndoResult).Writers

type _ = kevy.UndoWriter

var _ *string = &new(kevy.UndoWriter).User
var _ *string = &new(kevy.UndoWriter).Client
var _ *int64 = &new(kevy.UndoWriter).Changes
var _ map[kevy.UndoWriter]int

type _ = kevy.Version

var _ *log.Cursor = &new(kevy.Version).Cursor
var _ *time.Time = &new(kevy.Version).Time
var _ *string = &new(kevy.Version).Cause
var _ *[][]byte = &new(kevy.Version).Argv
var _ *string = &new(kevy.Version).User
var _ *string = &new(kevy.Version).Client
var _ *string = &new(kevy.Version).Command
var _ *string = &new(kevy.Version).Address

var _ func(ctx context.Context, path string) context.Context = kevyarchive.WithKeyFile

type _ = kevycache.Cache[string]

var _ func(_ *kevycache.Cache[string]) error = (*kevycache.Cache[string]).Close
var _ func(_ *kevycache.Cache[string], ctx context.Context, key string, load kevycache.Loader[string]) (value string, err error) = (*kevycache.Cache[string]).Get
var _ func(_ *kevycache.Cache[string], key string) = (*kevycache.Cache[string]).Invalidate
var _ func(_ *kevycache.Cache[string]) kevycache.Stats = (*kevycache.Cache[string]).Stats
var _ *error = &kevycache.ErrClosed
var _ *error = &kevycache.ErrPrefix
var _ = (func(ctx context.Context, key string) (string, error))(*new(kevycache.Loader[string]))
var _ func(ctx context.Context, url string, o kevycache.Options) (*kevycache.Cache[string], error) = kevycache.Open[string]

type _ = kevycache.Options

var _ *[]string = &new(kevycache.Options).Prefixes
var _ *int = &new(kevycache.Options).MaxEntries
var _ *time.Duration = &new(kevycache.Options).MaxStaleness
var _ **tls.Config = &new(kevycache.Options).TLS

type _ = kevycache.Stats

var _ *uint64 = &new(kevycache.Stats).Hits
var _ *uint64 = &new(kevycache.Stats).Misses
var _ *uint64 = &new(kevycache.Stats).Bypasses
var _ *uint64 = &new(kevycache.Stats).Invalidations
var _ *uint64 = &new(kevycache.Stats).Resets
var _ *int = &new(kevycache.Stats).Entries
var _ *bool = &new(kevycache.Stats).Live
var _ *error = &new(kevycache.Stats).Err
var _ map[kevycache.Stats]int

type _ = kevyserve.Options

var _ *string = &new(kevyserve.Options).Password
var _ *bool = &new(kevyserve.Options).ReadOnly
var _ *net.Listener = &new(kevyserve.Options).Console
var _ *time.Duration = &new(kevyserve.Options).ScriptTimeout
var _ map[kevyserve.Options]int

type _ = kevyserve.Server

var _ func(_ *kevyserve.Server) error = (*kevyserve.Server).Close
var _ func(store *kevy.Store, l net.Listener, o kevyserve.Options) (*kevyserve.Server, error) = kevyserve.Start

var _ func(flags ...string) (*kevytest.Server, error) = kevytest.New

type _ = kevytest.Server

var _ *string = &new(kevytest.Server).Addr
var _ map[kevytest.Server]int
var _ func(_ *kevytest.Server, d time.Duration) = (*kevytest.Server).Advance
var _ func(_ *kevytest.Server) time.Time = (*kevytest.Server).Now
var _ func(_ *kevytest.Server) = (*kevytest.Server).Restart
var _ func(_ *kevytest.Server, text string) = (*kevytest.Server).SetError
var _ func(_ *kevytest.Server, t time.Time) = (*kevytest.Server).SetTime
var _ func(_ *kevytest.Server) = (*kevytest.Server).StartClock
var _ func(_ *kevytest.Server) = (*kevytest.Server).Stop
var _ func(_ *kevytest.Server) = (*kevytest.Server).StopClock
var _ func(t testing.TB, flags ...string) *kevytest.Server = kevytest.Start

var _ func(err error, dir string) error = log.Advise
var _ log.Policy = log.Always
var _ = map[bool]int{false: 0, log.Always == 1: 1}
var _ func(at []log.Cursor, point []log.Cursor) bool = log.AtOrAfter
var _ func(undo []byte, old []byte) int = log.AttachmentSize

type _ = log.Author

var _ map[log.Author]int
var _ func(_ log.Author) netip.AddrPort = (log.Author).Address
var _ func(_ log.Author) int = (log.Author).Size
var _ func(_ log.Author, addr netip.AddrPort) log.Author = (log.Author).WithAddress

type _ = log.Back

var _ *[]log.Cursor = &new(log.Back).To
var _ *string = &new(log.Back).Set
var _ *[]log.Cursor = &new(log.Back).Cursors

type _ = log.Base

var _ *uint64 = &new(log.Base).HashSeed
var _ *uint64 = &new(log.Base).LastTxn
var _ *string = &new(log.Base).Set
var _ *int64 = &new(log.Base).TimeMS
var _ *[]log.Cursor = &new(log.Base).Cursors
var _ *[][]log.Lineage = &new(log.Base).Lineage
var _ *[]log.Cursor = &new(log.Base).Quarantine
var _ *[]log.Cursor = &new(log.Base).Aside
var _ *[]uint32 = &new(log.Base).Sums
var _ func(lineage []log.Lineage, from log.Cursor, to log.Cursor) bool = log.Before

type _ = log.BlockEncoder

var _ map[log.BlockEncoder]int
var _ func(_ *log.BlockEncoder, dst []byte, raw []byte, at log.BlockPlace) []byte = (*log.BlockEncoder).Append
var _ number = log.BlockHeader
var _ = map[bool]int{false: 0, log.BlockHeader == 12: 1}

type _ = log.BlockPlace

var _ *uint64 = &new(log.BlockPlace).File
var _ *int64 = &new(log.BlockPlace).Pos
var _ map[log.BlockPlace]int
var _ func(head []byte) (stored int, raw int, err error) = log.BlockSize

type _ = log.Bridge

var _ *func() = &new(log.Bridge).Before
var _ *func(shard int, enc *log.Encoder) = &new(log.Bridge).After
var _ log.FrameCause = log.ByClient
var _ = map[bool]int{false: 0, log.ByClient == 0: 1}
var _ log.FrameCause = log.ByCopy
var _ = map[bool]int{false: 0, log.ByCopy == 6: 1}
var _ log.FrameCause = log.ByEviction
var _ = map[bool]int{false: 0, log.ByEviction == 2: 1}
var _ log.FrameCause = log.ByExpiry
var _ = map[bool]int{false: 0, log.ByExpiry == 1: 1}
var _ log.FrameCause = log.ByMove
var _ = map[bool]int{false: 0, log.ByMove == 5: 1}
var _ log.FrameCause = log.ByRestore
var _ = map[bool]int{false: 0, log.ByRestore == 4: 1}
var _ log.FrameCause = log.ByScript
var _ = map[bool]int{false: 0, log.ByScript == 3: 1}
var _ = (uint32)(*new(log.Cause))
var _ map[log.Cause]int
var _ func(_ log.Cause) string = (log.Cause).String
var _ log.Cause = log.CauseCrash
var _ = map[bool]int{false: 0, log.CauseCrash == 3: 1}
var _ log.Cause = log.CauseCreate
var _ = map[bool]int{false: 0, log.CauseCreate == 1: 1}
var _ log.Cause = log.CauseFlush
var _ = map[bool]int{false: 0, log.CauseFlush == 2: 1}
var _ log.Cause = log.CausePromotion
var _ = map[bool]int{false: 0, log.CausePromotion == 5: 1}
var _ log.Cause = log.CauseRepair
var _ = map[bool]int{false: 0, log.CauseRepair == 6: 1}
var _ log.Cause = log.CauseRestore
var _ = map[bool]int{false: 0, log.CauseRestore == 4: 1}

type _ = log.Change

var _ *uint64 = &new(log.Change).Offset
var _ *[][]byte = &new(log.Change).Argv
var _ *int64 = &new(log.Change).TimeMS
var _ *string = &new(log.Change).Cause
var _ *uint64 = &new(log.Change).Group
var _ *uint64 = &new(log.Change).Txn
var _ *uint32 = &new(log.Change).Sum
var _ *int = &new(log.Change).DB
var _ *string = &new(log.Change).User
var _ *string = &new(log.Change).Client
var _ *string = &new(log.Change).Command
var _ *string = &new(log.Change).Address
var _ = (uint16)(*new(log.Command))
var _ map[log.Command]int
var _ func(_ log.Command) trait.Class = (log.Command).Class
var _ func(_ log.Command) log.Command = (log.Command).Family
var _ func(_ log.Command) string = (log.Command).String
var _ func(name string) log.Command = log.CommandNamed
var _ number = log.CommandSize
var _ = map[bool]int{false: 0, log.CommandSize == 4: 1}
var _ = (uint8)(*new(log.Condition))
var _ map[log.Condition]int
var _ log.Link = log.Continued
var _ = map[bool]int{false: 0, log.Continued == 128: 1}
var _ log.Link = log.Continues
var _ = map[bool]int{false: 0, log.Continues == 64: 1}

type _ = log.Copy

var _ map[log.Copy]int
var _ func(_ *log.Copy, from log.Cursor, pos int64, to uint64) (end int64, sum uint32, err error) = (*log.Copy).Check
var _ func(_ *log.Copy) = (*log.Copy).Close
var _ func(_ *log.Copy, from log.Cursor, pos int64, to uint64) (end int64, err error) = (*log.Copy).End
var _ func(_ *log.Copy, to log.Place) (io.ReaderAt, int64, error) = (*log.Copy).Moved
var _ func(_ *log.Copy, p []byte, off int64) (n int, err error) = (*log.Copy).ReadAt
var _ func(_ *log.Copy) (io.ReaderAt, int64) = (*log.Copy).Sealed
var _ func(_ *log.Copy) int64 = (*log.Copy).Size
var _ func(_ *log.Copy) log.Cursor = (*log.Copy).Start
var _ func(_ *log.Copy) []vfs.Range = (*log.Copy).Tables
var _ log.CopyMark = log.CopyBegins
var _ = map[bool]int{false: 0, log.CopyBegins == 1: 1}
var _ log.CopyMark = log.CopyEnds
var _ = map[bool]int{false: 0, log.CopyEnds == 2: 1}
var _ = (uint8)(*new(log.CopyMark))
var _ map[log.CopyMark]int
var _ func(before log.Cursor) effect.Effect = log.CopyMarkEffect

type _ = log.CorruptError

var _ *string = &new(log.CorruptError).File
var _ *int64 = &new(log.CorruptError).Position
var _ *log.Cursor = &new(log.CorruptError).Cursor
var _ *error = &new(log.CorruptError).Err
var _ map[log.CorruptError]int
var _ func(_ *log.CorruptError) string = (*log.CorruptError).Error
var _ func(_ *log.CorruptError) error = (*log.CorruptError).Unwrap

type _ = log.Cursor

var _ *uint64 = &new(log.Cursor).Generation
var _ *uint64 = &new(log.Cursor).Offset
var _ map[log.Cursor]int
var _ func(_ log.Cursor, other log.Cursor) bool = (log.Cursor).Less
var _ func(_ log.Cursor) string = (log.Cursor).String
var _ func(dst []byte, block []byte, at log.BlockPlace) ([]byte, error) = log.DecodeBlock

type _ = log.Dir

var _ func(_ *log.Dir, cutoffMS int64) (all error) = (*log.Dir).AgeQuarantine
var _ func(_ *log.Dir) (bytes int64) = (*log.Dir).Ahead
var _ func(_ *log.Dir, f dataformat.Features) error = (*log.Dir).Allow
var _ func(_ *log.Dir) error = (*log.Dir).AllowAuthors
var _ func(_ *log.Dir) error = (*log.Dir).AllowCommands
var _ func(_ *log.Dir) error = (*log.Dir).AllowDatabases
var _ func(_ *log.Dir) error = (*log.Dir).AllowMarkers
var _ func(_ *log.Dir, b *log.Bridge) error = (*log.Dir).BeginAfterFlush
var _ func(_ *log.Dir, cause log.Cause, b *log.Bridge) error = (*log.Dir).BridgeGeneration
var _ func(_ *log.Dir, name string) error = (*log.Dir).ClearFloor
var _ func(_ *log.Dir, name string) error = (*log.Dir).ClearPin
var _ func(_ *log.Dir, clean bool) error = (*log.Dir).Close
var _ func(_ *log.Dir, at []log.Cursor, ignore string) (oldest []log.Cursor, err error) = (*log.Dir).DropBefore
var _ func(_ *log.Dir) (segments int, err error) = (*log.Dir).DropUnneeded
var _ func(_ *log.Dir) error = (*log.Dir).EmptyQuarantine
var _ func(_ *log.Dir) error = (*log.Dir).EndSegments
var _ func(_ *log.Dir) error = (*log.Dir).Err
var _ func(_ *log.Dir) dataformat.Features = (*log.Dir).Features
var _ func(_ *log.Dir) map[string][]log.Cursor = (*log.Dir).Floors
var _ func(_ *log.Dir) error = (*log.Dir).Follow
var _ func(_ *log.Dir, lineage []log.Lineage, b *log.Bridge) error = (*log.Dir).FollowGenerations
var _ func(_ *log.Dir) bool = (*log.Dir).Follower
var _ func(_ *log.Dir) int = (*log.Dir).Format
var _ func(_ *log.Dir, bytes int64) (freed int64, err error) = (*log.Dir).GiveUpWindow
var _ func(_ *log.Dir) bool = (*log.Dir).HasAuthors
var _ func(_ *log.Dir) bool = (*log.Dir).HasCommands
var _ func(_ *log.Dir) bool = (*log.Dir).HasDatabases
var _ func(_ *log.Dir) bool = (*log.Dir).HasMarkers
var _ func(_ *log.Dir) uint64 = (*log.Dir).HashSeed
var _ func(_ *log.Dir) bool = (*log.Dir).LacksSpace
var _ func(_ *log.Dir) uint64 = (*log.Dir).LastTxn
var _ func(_ *log.Dir, shard int) []log.Lineage = (*log.Dir).Lineage
var _ func(_ *log.Dir, i int) *log.Log = (*log.Dir).Log
var _ func(_ *log.Dir) = (*log.Dir).Maintain
var _ func(_ *log.Dir, cause log.Cause) error = (*log.Dir).NewGeneration
var _ func(_ *log.Dir) string = (*log.Dir).Path
var _ func(_ *log.Dir) map[string][]log.Cursor = (*log.Dir).Pins
var _ func(_ *log.Dir) (all []log.Predecessor) = (*log.Dir).Predecessors
var _ func(_ *log.Dir) = (*log.Dir).PrepareFlush
var _ func(_ *log.Dir) error = (*log.Dir).Promote
var _ func(_ *log.Dir, from string, name string) (kept string, err error) = (*log.Dir).Quarantine
var _ func(_ *log.Dir, b *log.Base) (next *log.Dir, kept []string, err error) = (*log.Dir).Replace
var _ func(_ *log.Dir, from log.Cursor) [][]log.Lineage = (*log.Dir).Restored
var _ func(_ *log.Dir) (next *log.Dir, rec *log.Recovery, err error) = (*log.Dir).Resume
var _ func(_ *log.Dir) (refused bool) = (*log.Dir).RetrySpace
var _ func(_ *log.Dir, b *log.RewindTarget) (next *log.Dir, kept []string, err error) = (*log.Dir).Rewind
var _ func(_ *log.Dir) (sealed int, err error) = (*log.Dir).Seal
var _ func(_ *log.Dir, shard int, number uint64) (_ error) = (*log.Dir).SealSegment
var _ func(_ *log.Dir, at []log.Cursor) (starts []log.Cursor) = (*log.Dir).SegmentStarts
var _ func(_ *log.Dir, name string, from []log.Cursor) error = (*log.Dir).SetFloor
var _ func(_ *log.Dir, bytes int64, age time.Duration) = (*log.Dir).SetKeep
var _ func(_ *log.Dir, name string, from []log.Cursor) error = (*log.Dir).SetPin
var _ func(_ *log.Dir, p log.Policy) = (*log.Dir).SetPolicy
var _ func(_ *log.Dir, id string, cursors []log.Cursor) error = (*log.Dir).SetSnapshot
var _ func(_ *log.Dir) int = (*log.Dir).Shards
var _ func(_ *log.Dir) bool = (*log.Dir).Slow
var _ func(_ *log.Dir) (id string, cursors []log.Cursor) = (*log.Dir).Snapshot
var _ func(_ *log.Dir, pin string) (bytes int64) = (*log.Dir).Spare
var _ func(_ *log.Dir) (longest time.Duration) = (*log.Dir).Stalled
var _ func(_ *log.Dir) <-chan struct{} = (*log.Dir).Stopped
var _ func(_ *log.Dir, b *log.Back) (next *log.Dir, kept []string, err error) = (*log.Dir).TakeBack
var _ func(_ *log.Dir) (bytes int64) = (*log.Dir).Unwritten
var _ func(_ *log.Dir, dir string, x *log.Excerpt) error = (*log.Dir).WriteExcerpt

type _ = log.Encoder

var _ *[]byte = &new(log.Encoder).Buf
var _ func(_ *log.Encoder) = (*log.Encoder).Abort
var _ func(_ *log.Encoder, x *effect.Effect) = (*log.Encoder).Append
var _ func(_ *log.Encoder, raw []byte) error = (*log.Encoder).AppendRaw
var _ func(_ *log.Encoder, undo []byte, old []byte) = (*log.Encoder).Attach
var _ func(_ *log.Encoder, timeMS int64, cause log.FrameCause, txn uint64, mask uint64) = (*log.Encoder).Begin
var _ func(_ *log.Encoder, n int) = (*log.Encoder).Drop
var _ func(_ *log.Encoder) (next uint64) = (*log.Encoder).End
var _ func(_ *log.Encoder) uint64 = (*log.Encoder).Next
var _ func(_ *log.Encoder) int = (*log.Encoder).Sealed
var _ func(_ *log.Encoder, a log.Author) = (*log.Encoder).SetAuthor
var _ func(_ *log.Encoder, cause log.FrameCause) = (*log.Encoder).SetCause
var _ func(_ *log.Encoder, c log.Command, step uint32) = (*log.Encoder).SetCommand
var _ func(_ *log.Encoder, c log.Condition) = (*log.Encoder).SetCondition
var _ func(_ *log.Encoder, link log.Link) = (*log.Encoder).SetLink
var _ *error = &log.ErrAhead
var _ *error = &log.ErrClosed
var _ *error = &log.ErrCorrupt
var _ *error = &log.ErrDiskFull
var _ *error = &log.ErrFailed
var _ *error = &log.ErrGone
var _ *error = &log.ErrNoManifest
var _ *error = &log.ErrReadOnly
var _ *error = &log.ErrVersion
var _ log.Policy = log.EverySec
var _ = map[bool]int{false: 0, log.EverySec == 0: 1}
var _ func(fsys vfs.FS, dir string) (*log.Dir, *log.Recovery, error) = log.Examine

type _ = log.Excerpt

var _ *[]log.Cursor = &new(log.Excerpt).Ends
var _ *string = &new(log.Excerpt).Set
var _ *[]log.Cursor = &new(log.Excerpt).Cursors
var _ number = log.Format
var _ = map[bool]int{false: 0, log.Format == 5: 1}

type _ = log.Frame

var _ *log.Cursor = &new(log.Frame).Cursor
var _ *[]byte = &new(log.Frame).Payload
var _ *[]byte = &new(log.Frame).Key
var _ *int64 = &new(log.Frame).TimeMS
var _ *uint32 = &new(log.Frame).Sum
var _ *uint64 = &new(log.Frame).Txn
var _ *uint64 = &new(log.Frame).Mask
var _ *uint64 = &new(log.Frame).Group
var _ *effect.Op = &new(log.Frame).Op
var _ *log.FrameCause = &new(log.Frame).Cause
var _ *uint16 = &new(log.Frame).DB
var _ *bool = &new(log.Frame).Single
var _ *bool = &new(log.Frame).GroupFirst
var _ *bool = &new(log.Frame).GroupLast
var _ *bool = &new(log.Frame).Continues
var _ *bool = &new(log.Frame).Continued
var _ *log.Command = &new(log.Frame).Command
var _ *log.Condition = &new(log.Frame).Condition
var _ *uint32 = &new(log.Frame).Step
var _ *[]byte = &new(log.Frame).Undo
var _ *[]byte = &new(log.Frame).Old
var _ func(_ *log.Frame) netip.AddrPort = (*log.Frame).Address
var _ func(_ *log.Frame) string = (*log.Frame).AddressText
var _ func(_ *log.Frame) (user string, client string) = (*log.Frame).Author
var _ func(_ *log.Frame) (log.Change, error) = (*log.Frame).Change
var _ func(_ *log.Frame) log.CopyMark = (*log.Frame).CopyMark
var _ func(_ *log.Frame) int = (*log.Frame).Database
var _ func(_ *log.Frame, e *effect.Effect) error = (*log.Frame).Effect
var _ func(_ *log.Frame) dataformat.Features = (*log.Frame).Features
var _ func(_ *log.Frame) bool = (*log.Frame).HasAuthor
var _ func(_ *log.Frame) bool = (*log.Frame).NeedsCommands
var _ func(_ *log.Frame, prefixes [][]byte) bool = (*log.Frame).Wanted
var _ = (uint8)(*new(log.FrameCause))
var _ map[log.FrameCause]int
var _ func(_ log.FrameCause) string = (log.FrameCause).String
var _ int = log.FrameCauses
var _ = map[bool]int{false: 0, log.FrameCauses == 5: 1}
var _ func(frame []byte) uint32 = log.FrameSum
var _ number = log.HeaderBytes
var _ = map[bool]int{false: 0, log.HeaderBytes == 128: 1}

type _ = log.HeaderInfo

var _ *log.Place = &new(log.HeaderInfo).Place
var _ *log.Cursor = &new(log.HeaderInfo).Start
var _ *uint32 = &new(log.HeaderInfo).PreviousSum
var _ *int64 = &new(log.HeaderInfo).RawBytes
var _ map[log.HeaderInfo]int
var _ log.Condition = log.IfAbsent
var _ = map[bool]int{false: 0, log.IfAbsent == 1: 1}
var _ log.Condition = log.IfGreater
var _ = map[bool]int{false: 0, log.IfGreater == 2: 1}
var _ log.Condition = log.IfLess
var _ = map[bool]int{false: 0, log.IfLess == 3: 1}
var _ = (int)(*new(log.Limit))
var _ map[log.Limit]int
var _ log.Limit = log.LimitEnd
var _ = map[bool]int{false: 0, log.LimitEnd == 2: 1}
var _ log.Limit = log.LimitVisible
var _ = map[bool]int{false: 0, log.LimitVisible == 0: 1}
var _ log.Limit = log.LimitWritten
var _ = map[bool]int{false: 0, log.LimitWritten == 1: 1}

type _ = log.Lineage

var _ *uint64 = &new(log.Lineage).Generation
var _ *log.Cause = &new(log.Lineage).Cause
var _ *uint64 = &new(log.Lineage).Parent
var _ *uint64 = &new(log.Lineage).ParentOffset
var _ *int64 = &new(log.Lineage).TimeMS
var _ *uint64 = &new(log.Lineage).Earlier
var _ map[log.Lineage]int
var _ = (uint8)(*new(log.Link))
var _ map[log.Link]int

type _ = log.Log

var _ func(_ *log.Log) = (*log.Log).Abort
var _ func(_ *log.Log, e *effect.Effect) = (*log.Log).Append
var _ func(_ *log.Log, p *log.Prepared, timeMS int64, txn uint64, mask uint64) (next uint64) = (*log.Log).AppendPrepared
var _ func(_ *log.Log, c log.Cursor, raw []byte) (next uint64, err error) = (*log.Log).AppendRaw
var _ func(_ *log.Log) uint64 = (*log.Log).Appended
var _ func(_ *log.Log, undo []byte, old []byte) = (*log.Log).Attach
var _ func(_ *log.Log) int64 = (*log.Log).Backlog
var _ func(_ *log.Log) uint64 = (*log.Log).Base
var _ func(_ *log.Log, from log.Cursor, to log.Cursor) bool = (*log.Log).Before
var _ func(_ *log.Log, timeMS int64, cause log.FrameCause, txn uint64, mask uint64) = (*log.Log).Begin
var _ func(_ *log.Log) int64 = (*log.Log).Bytes
var _ func(_ *log.Log, c log.Cursor) (bytes int64, ok bool) = (*log.Log).BytesFrom
var _ func(_ *log.Log) uint64 = (*log.Log).Durable
var _ func(_ *log.Log) log.Cursor = (*log.Log).DurableTail
var _ func(_ *log.Log) (next uint64) = (*log.Log).End
var _ func(_ *log.Log) error = (*log.Log).Err
var _ func(_ *log.Log, n int) = (*log.Log).Expect
var _ func(_ *log.Log) error = (*log.Log).Flush
var _ func(_ *log.Log) uint64 = (*log.Log).Generation
var _ func(_ *log.Log, patience time.Duration) (end func()) = (*log.Log).HoldWindow
var _ func(_ *log.Log) uint64 = (*log.Log).LastTxn
var _ func(_ *log.Log) []log.Lineage = (*log.Log).Lineage
var _ func(_ *log.Log, start log.Cursor, ms int64) (near log.Cursor, ok bool) = (*log.Log).NearTime
var _ func(_ *log.Log, c log.Cursor, o log.ReaderOptions) (*log.Reader, error) = (*log.Log).NewReader
var _ func(_ *log.Log) int64 = (*log.Log).NewestMS
var _ func(_ *log.Log) log.Cursor = (*log.Log).Oldest
var _ func(_ *log.Log, off uint64, fn func()) (cancel func()) = (*log.Log).OnAdvance
var _ func(_ *log.Log, c log.Cursor, fn func()) (cancel func()) = (*log.Log).OnAdvanceFrom
var _ func(_ *log.Log, off uint64, fn func()) (cancel func()) = (*log.Log).OnDurable
var _ func(_ *log.Log, c log.Cursor, fn func()) (cancel func()) = (*log.Log).OnDurableTo
var _ func(_ *log.Log, number uint64) (*log.Copy, error) = (*log.Log).OpenCopy
var _ func(_ *log.Log) log.Policy = (*log.Log).Policy
var _ func(_ *log.Log, n int) error = (*log.Log).Reserve
var _ func(_ *log.Log) []log.SegmentInfo = (*log.Log).SegmentList
var _ func(_ *log.Log) int = (*log.Log).Segments
var _ func(_ *log.Log) bool = (*log.Log).ServesHistory
var _ func(_ *log.Log, a log.Author) = (*log.Log).SetAuthor
var _ func(_ *log.Log, off uint64) = (*log.Log).SetCap
var _ func(_ *log.Log, cause log.FrameCause) = (*log.Log).SetCause
var _ func(_ *log.Log, c log.Command, step uint32) = (*log.Log).SetCommand
var _ func(_ *log.Log, c log.Condition) = (*log.Log).SetCondition
var _ func(_ *log.Log, off uint64) = (*log.Log).SetHold
var _ func(_ *log.Log, link log.Link) = (*log.Log).SetLink
var _ func(_ *log.Log, p log.Policy) = (*log.Log).SetPolicy
var _ func(_ *log.Log, start log.Cursor, summary []byte) = (*log.Log).SetSummary
var _ func(_ *log.Log) int = (*log.Log).Shard
var _ func(_ *log.Log) log.Stats = (*log.Log).Stats
var _ func(_ *log.Log, c log.Cursor) (uint32, error) = (*log.Log).SumBefore
var _ func(_ *log.Log, start log.Cursor) []byte = (*log.Log).Summary
var _ func(_ *log.Log) error = (*log.Log).Sync
var _ func(_ *log.Log, off uint64) = (*log.Log).SyncThrough
var _ func(_ *log.Log) time.Duration = (*log.Log).SyncTime
var _ func(_ *log.Log, c log.Cursor, fn func()) = (*log.Log).SyncTo
var _ func(_ *log.Log) log.Cursor = (*log.Log).Tail
var _ func(_ *log.Log) (done bool, err error) = (*log.Log).TryFlush
var _ func(_ *log.Log, n int) error = (*log.Log).TryReserve
var _ func(_ *log.Log) uint64 = (*log.Log).Visible
var _ func(_ *log.Log) log.Cursor = (*log.Log).VisibleTail
var _ func(_ *log.Log, n int64) = (*log.Log).WarmUp
var _ func(_ *log.Log) (size int64, used int64) = (*log.Log).WindowBytes
var _ func(_ *log.Log) uint64 = (*log.Log).Written
var _ func(_ *log.Log) log.Cursor = (*log.Log).WrittenTail

type _ = log.Lost

var _ *uint64 = &new(log.Lost).HashSeed
var _ *string = &new(log.Lost).Set
var _ *[]log.Cursor = &new(log.Lost).Cursors
var _ number = log.MaxBlock
var _ = map[bool]int{false: 0, log.MaxBlock == 4194304: 1}
var _ number = log.MaxName
var _ = map[bool]int{false: 0, log.MaxName == 128: 1}
var _ number = log.MaxPayload
var _ = map[bool]int{false: 0, log.MaxPayload == 2097152000: 1}
var _ number = log.MaxShards
var _ = map[bool]int{false: 0, log.MaxShards == 64: 1}
var _ number = log.MaxStep
var _ = map[bool]int{false: 0, log.MaxStep == 4194303: 1}
var _ number = log.MaxUndo
var _ = map[bool]int{false: 0, log.MaxUndo == 65535: 1}
var _ func(b []byte, to log.Place) ([]byte, error) = log.MoveHeader
var _ func(user string, client string) log.Author = log.NewAuthor
var _ func(dense bool, concurrency int, largest int) *log.BlockEncoder = log.NewBlockEncoder
var _ func(shard int, c log.Cursor, timeMS int64) *log.Encoder = log.NewEncoder
var _ func(cause log.FrameCause, author log.Author) *log.Prepared = log.NewPrepared
var _ func(raw []byte, name string, shard int, c log.Cursor) *log.Stream = log.NewRawStream
var _ func(src io.ReaderAt, name string, shard int, c log.Cursor, pos int64, end int64) *log.Stream = log.NewStream
var _ log.Policy = log.No
var _ = map[bool]int{false: 0, log.No == 2: 1}
var _ log.Command = log.NoCommand
var _ = map[bool]int{false: 0, log.NoCommand == 0: 1}
var _ log.Condition = log.NoCondition
var _ = map[bool]int{false: 0, log.NoCondition == 0: 1}
var _ log.CopyMark = log.NoCopyMark
var _ = map[bool]int{false: 0, log.NoCopyMark == 0: 1}
var _ number = log.OldFormat
var _ = map[bool]int{false: 0, log.OldFormat == 4: 1}
var _ func(shard int) log.ShardSet = log.OneShard
var _ func(o log.Options) (*log.Dir, *log.Recovery, error) = log.Open
var _ func(fsys vfs.FS, dir string) (*log.Dir, *log.Recovery, error) = log.OpenReadOnly
var _ func(fsys vfs.FS, dir string, shard int, number uint64) (*log.Copy, error) = log.OpenSegment
var _ func(o log.Options) (*log.Dir, *log.Recovery, error) = log.OpenStandby

type _ = log.Options

var _ *vfs.FS = &new(log.Options).FS
var _ *string = &new(log.Options).Dir
var _ *int = &new(log.Options).Shards
var _ *uint64 = &new(log.Options).HashSeed
var _ *[]log.Cursor = &new(log.Options).RestoredFrom
var _ *[]log.Predecessor = &new(log.Options).Predecessors
var _ *bool = &new(log.Options).Follower
var _ *bool = &new(log.Options).Demote
var _ *int64 = &new(log.Options).SegmentBytes
var _ *int64 = &new(log.Options).Window
var _ *bool = &new(log.Options).ServeAll
var _ *bool = &new(log.Options).ServeHistory
var _ *bool = &new(log.Options).Ephemeral
var _ *log.Policy = &new(log.Options).Policy
var _ *int64 = &new(log.Options).KeepBytes
var _ *time.Duration = &new(log.Options).KeepTime
var _ *time.Duration = &new(log.Options).SealAfter
var _ *func() bool = &new(log.Options).WantsSealing
var _ *func() bool = &new(log.Options).SealsEarly
var _ *func() log.Summarizer = &new(log.Options).Summarize
var _ *func(fn func(giveWay func())) = &new(log.Options).Background
var _ **removal.Gate = &new(log.Options).Gate
var _ *func() removal.Reason = &new(log.Options).DropReason
var _ *func() int64 = &new(log.Options).Now
var _ *func() uint64 = &new(log.Options).Rand
var _ **slog.Logger = &new(log.Options).Logger

type _ = log.Outline

var _ *uint64 = &new(log.Outline).HashSeed
var _ *uint64 = &new(log.Outline).LastTxn
var _ *bool = &new(log.Outline).Databases
var _ *bool = &new(log.Outline).Authors
var _ *bool = &new(log.Outline).Markers
var _ *bool = &new(log.Outline).Commands
var _ *string = &new(log.Outline).Set
var _ *[]log.Cursor = &new(log.Outline).SetCursor
var _ *[]log.ShardOutline = &new(log.Outline).Shards
var _ *dataformat.Features = &new(log.Outline).Features
var _ func(_ *log.Outline) ([]byte, error) = (*log.Outline).Manifest
var _ number = log.Overhead
var _ = map[bool]int{false: 0, log.Overhead == 40: 1}
var _ func(s string) (log.Cause, error) = log.ParseCause
var _ func(e *effect.Effect) (before log.Cursor, err error) = log.ParseCopyMark
var _ func(s string) (log.Cursor, error) = log.ParseCursor
var _ func(s string) (log.Policy, error) = log.ParsePolicy
var _ func(raw []byte) (op effect.Op, alone bool) = log.PeekAlone
var _ func(raw []byte) (key []byte, size int) = log.PeekKey

type _ = log.Place

var _ *uint64 = &new(log.Place).Number
var _ *uint64 = &new(log.Place).Previous
var _ *int64 = &new(log.Place).PreviousBytes
var _ map[log.Place]int
var _ = (int)(*new(log.Policy))
var _ map[log.Policy]int
var _ func(_ log.Policy) string = (log.Policy).String

type _ = log.Predecessor

var _ map[log.Predecessor]int

type _ = log.Prepared

var _ func(_ *log.Prepared, e *effect.Effect) (key []byte) = (*log.Prepared).Append
var _ func(_ *log.Prepared, e *effect.Effect, undo []byte) = (*log.Prepared).AppendWithUndo
var _ func(_ *log.Prepared, olds [][]byte) error = (*log.Prepared).AttachOld
var _ func(_ *log.Prepared) (next func(e *effect.Effect) error) = (*log.Prepared).Effects
var _ func(_ *log.Prepared) int = (*log.Prepared).Len
var _ func(_ *log.Prepared, first int, n int) = (*log.Prepared).Omit
var _ func(_ *log.Prepared, c log.Command) = (*log.Prepared).SetCommand
var _ func(_ *log.Prepared) int64 = (*log.Prepared).Size
var _ func(b []byte) ([]byte, error) = log.RawHeader
var _ func(b []byte) (log.HeaderInfo, error) = log.ReadHeader

type _ = log.Reader

var _ func(_ *log.Reader) []byte = (*log.Reader).Ahead
var _ func(_ *log.Reader) = (*log.Reader).Close
var _ func(_ *log.Reader) log.Cursor = (*log.Reader).Cursor
var _ func(_ *log.Reader) bool = (*log.Reader).Filters
var _ func(_ *log.Reader) *log.Frame = (*log.Reader).Keep
var _ func(_ *log.Reader) (uint64, error) = (*log.Reader).Limit
var _ func(_ *log.Reader, end log.Cursor) = (*log.Reader).MoveEnd
var _ func(_ *log.Reader) (*log.Frame, error) = (*log.Reader).Next
var _ func(_ *log.Reader, end uint64) (f *log.Frame, err error) = (*log.Reader).NextBefore
var _ func(_ *log.Reader, least int, most int) (frames *io.SectionReader, first log.Cursor, err error) = (*log.Reader).NextLong
var _ func(_ *log.Reader, most int) (raw []byte, first log.Cursor, whole bool, err error) = (*log.Reader).NextRaw
var _ func(_ *log.Reader, fn func()) (cancel func()) = (*log.Reader).OnAdvance
var _ func(_ *log.Reader) []byte = (*log.Reader).Raw
var _ func(_ *log.Reader, offset uint64) error = (*log.Reader).SkipTo

type _ = log.ReaderOptions

var _ *log.Limit = &new(log.ReaderOptions).Limit
var _ *log.Cursor = &new(log.ReaderOptions).End
var _ *bool = &new(log.ReaderOptions).Follow
var _ *bool = &new(log.ReaderOptions).Feed
var _ *bool = &new(log.ReaderOptions).History
var _ *[][]byte = &new(log.ReaderOptions).Prefixes
var _ *bool = &new(log.ReaderOptions).Groups
var _ *bool = &new(log.ReaderOptions).WholeKeys
var _ *[][]byte = &new(log.ReaderOptions).Keys
var _ *bool = &new(log.ReaderOptions).Once
var _ *bool = &new(log.ReaderOptions).Unpinned
var _ *bool = &new(log.ReaderOptions).Background
var _ func(fsys vfs.FS, dir string, l log.Lost) ([]byte, error) = log.Rebuild

type _ = log.Recovery

var _ *bool = &new(log.Recovery).Created
var _ *bool = &new(log.Recovery).Clean
var _ *[]log.ShardRecovery = &new(log.Recovery).Shards

type _ = log.ResyncError

var _ *uint64 = &new(log.ResyncError).Generation
var _ *uint64 = &new(log.ResyncError).Tail
var _ map[log.ResyncError]int
var _ func(_ *log.ResyncError) string = (*log.ResyncError).Error

type _ = log.RewindTarget

var _ *[]log.Cursor = &new(log.RewindTarget).To
var _ *string = &new(log.RewindTarget).Set
var _ *[]log.Cursor = &new(log.RewindTarget).Cursors

type _ = log.SegmentInfo

var _ *uint64 = &new(log.SegmentInfo).Number
var _ *string = &new(log.SegmentInfo).File
var _ *log.Cursor = &new(log.SegmentInfo).Start
var _ *uint64 = &new(log.SegmentInfo).End
var _ *int64 = &new(log.SegmentInfo).Bytes
var _ *int64 = &new(log.SegmentInfo).RawBytes
var _ *bool = &new(log.SegmentInfo).Sealed
var _ *bool = &new(log.SegmentInfo).Ended
var _ *int64 = &new(log.SegmentInfo).FirstMS
var _ *int64 = &new(log.SegmentInfo).LastMS
var _ *int64 = &new(log.SegmentInfo).CreatedMS
var _ *uint64 = &new(log.SegmentInfo).LastTxn
var _ *error = &new(log.SegmentInfo).Broken
var _ map[log.SegmentInfo]int

type _ = log.ShardOutline

var _ *uint64 = &new(log.ShardOutline).FirstLive
var _ *uint64 = &new(log.ShardOutline).Newest
var _ *int64 = &new(log.ShardOutline).Size
var _ *log.Cursor = &new(log.ShardOutline).Tail
var _ *[]log.Lineage = &new(log.ShardOutline).Lineage

type _ = log.ShardRecovery

var _ *uint64 = &new(log.ShardRecovery).Generation
var _ *log.Cursor = &new(log.ShardRecovery).Found
var _ *log.Cursor = &new(log.ShardRecovery).Tail
var _ *int64 = &new(log.ShardRecovery).CutBytes
var _ *string = &new(log.ShardRecovery).CutFile
var _ *uint64 = &new(log.ShardRecovery).CutFrames
var _ *string = &new(log.ShardRecovery).Reason
var _ *bool = &new(log.ShardRecovery).CutDamage
var _ *error = &new(log.ShardRecovery).Stray
var _ *[]error = &new(log.ShardRecovery).Damage
var _ *error = &new(log.ShardRecovery).Lost
var _ *[]log.Lineage = &new(log.ShardRecovery).LostLineage
var _ = (uint64)(*new(log.ShardSet))
var _ map[log.ShardSet]int
var _ func(_ *log.ShardSet, shard int) = (*log.ShardSet).Add
var _ func(_ log.ShardSet) iter.Seq[int] = (log.ShardSet).Each
var _ func(_ log.ShardSet) int = (log.ShardSet).First
var _ func(_ log.ShardSet, shard int) bool = (log.ShardSet).Has
var _ func(_ log.ShardSet) int = (log.ShardSet).Len
var _ func(_ *log.ShardSet, shard int) = (*log.ShardSet).Remove
var _ func(_ log.ShardSet) log.ShardSet = (log.ShardSet).Rest
var _ func(_ log.ShardSet) bool = (log.ShardSet).Several
var _ func(fsys vfs.FS, dir string) (id string, err error) = log.SnapshotOnRecord

type _ = log.Stats

var _ *int64 = &new(log.Stats).Bytes
var _ *int64 = &new(log.Stats).RawBytes
var _ *int = &new(log.Stats).Segments
var _ *int = &new(log.Stats).Sealed
var _ *int = &new(log.Stats).ToSeal
var _ *int64 = &new(log.Stats).OldestMS
var _ *int = &new(log.Stats).Damaged
var _ *error = &new(log.Stats).LastDamage
var _ *uint64 = &new(log.Stats).SealFailures
var _ *bool = &new(log.Stats).DiskFull
var _ *error = &new(log.Stats).Refusing
var _ map[log.Stats]int
var _ func(_ *log.Stats, x log.Stats) = (*log.Stats).Add

type _ = log.Stream

var _ func(_ *log.Stream) []byte = (*log.Stream).Ahead
var _ func(_ *log.Stream) = (*log.Stream).Close
var _ func(_ *log.Stream) log.Cursor = (*log.Stream).Cursor
var _ func(_ *log.Stream) (*log.Frame, error) = (*log.Stream).Next
var _ func(_ *log.Stream) int64 = (*log.Stream).Position
var _ func(_ *log.Stream) []byte = (*log.Stream).Raw
var _ func(log.Summarizer, *log.Frame) = (log.Summarizer).Add
var _ func(_ log.Summarizer) []byte = (log.Summarizer).Finish
var _ log.Summarizer = (interface {
	Add(*log.Frame)
	Finish() []byte
})(nil)
var _ log.Link = log.Unlinked
var _ = map[bool]int{false: 0, log.Unlinked == 0: 1}

type _ = log.WaitError

var _ *error = &new(log.WaitError).Err
var _ map[log.WaitError]int
var _ func(_ *log.WaitError) string = (*log.WaitError).Error
var _ func(_ *log.WaitError, target error) bool = (*log.WaitError).Is
var _ func(_ *log.WaitError) error = (*log.WaitError).Unwrap
var _ log.Command = log.ZAddIncr
var _ = map[bool]int{false: 0, log.ZAddIncr == 130: 1}

var _ effect.KeyLayout = effect.AllKeys
var _ = map[bool]int{false: 0, effect.AllKeys == 2: 1}
var _ effect.Op = effect.Append
var _ = map[bool]int{false: 0, effect.Append == 5: 1}
var _ func(dst []byte, e *effect.Effect) (out []byte, keyPos int) = effect.AppendPayload
var _ effect.Op = effect.BitField
var _ = map[bool]int{false: 0, effect.BitField == 61: 1}
var _ effect.Op = effect.CopyMark
var _ = map[bool]int{false: 0, effect.CopyMark == 76: 1}
var _ func(payload []byte, e *effect.Effect) error = effect.Decode
var _ func(payload []byte, argv [][]byte) ([][]byte, error) = effect.DecodeArgv
var _ effect.Op = effect.Del
var _ = map[bool]int{false: 0, effect.Del == 2: 1}

type _ = effect.Effect

var _ *effect.Op = &new(effect.Effect).Op
var _ *uint16 = &new(effect.Effect).DB
var _ *[][]byte = &new(effect.Effect).Args
var _ func(_ *effect.Effect, f func(key []byte)) = (*effect.Effect).EachKey
var _ func(_ *effect.Effect) bool = (*effect.Effect).IsLater
var _ func(_ *effect.Effect) (*slot.Marker, error) = (*effect.Effect).Marker
var _ func(_ *effect.Effect) int = (*effect.Effect).NumKeys
var _ func(_ *effect.Effect, i int) (key []byte, own effect.Effect) = (*effect.Effect).OnKey
var _ func(_ *effect.Effect, keep func(key []byte) bool) bool = (*effect.Effect).Restrict
var _ func(_ *effect.Effect) ([]byte, bool) = (*effect.Effect).SingleKey
var _ func(_ *effect.Effect) error = (*effect.Effect).Validate
var _ *error = &effect.ErrMalformed
var _ *error = &effect.ErrUnknown
var _ effect.KeyLayout = effect.FirstKey
var _ = map[bool]int{false: 0, effect.FirstKey == 1: 1}
var _ effect.Op = effect.FlushAll
var _ = map[bool]int{false: 0, effect.FlushAll == 8: 1}
var _ effect.Op = effect.FlushDB
var _ = map[bool]int{false: 0, effect.FlushDB == 9: 1}
var _ func(argv [][]byte) (effect.Effect, error) = effect.FromArgv
var _ effect.Op = effect.Function
var _ = map[bool]int{false: 0, effect.Function == 68: 1}
var _ effect.Op = effect.HDel
var _ = map[bool]int{false: 0, effect.HDel == 17: 1}
var _ effect.Op = effect.HPExpireAt
var _ = map[bool]int{false: 0, effect.HPExpireAt == 18: 1}
var _ effect.Op = effect.HPersist
var _ = map[bool]int{false: 0, effect.HPersist == 19: 1}
var _ effect.Op = effect.HSet
var _ = map[bool]int{false: 0, effect.HSet == 16: 1}
var _ effect.Op = effect.Invalid
var _ = map[bool]int{false: 0, effect.Invalid == 0: 1}
var _ = (uint8)(*new(effect.KeyLayout))
var _ map[effect.KeyLayout]int
var _ effect.KeyLayout = effect.Keyless
var _ = map[bool]int{false: 0, effect.Keyless == 4: 1}
var _ effect.Op = effect.LInsert
var _ = map[bool]int{false: 0, effect.LInsert == 29: 1}
var _ effect.Op = effect.LPop
var _ = map[bool]int{false: 0, effect.LPop == 26: 1}
var _ effect.Op = effect.LPush
var _ = map[bool]int{false: 0, effect.LPush == 24: 1}
var _ effect.Op = effect.LRem
var _ = map[bool]int{false: 0, effect.LRem == 30: 1}
var _ effect.Op = effect.LSet
var _ = map[bool]int{false: 0, effect.LSet == 28: 1}
var _ effect.Op = effect.LTrim
var _ = map[bool]int{false: 0, effect.LTrim == 31: 1}
var _ effect.Op = effect.MSet
var _ = map[bool]int{false: 0, effect.MSet == 7: 1}
var _ effect.Op = effect.Marker
var _ = map[bool]int{false: 0, effect.Marker == 72: 1}
var _ effect.KeyLayout = effect.NoKeys
var _ = map[bool]int{false: 0, effect.NoKeys == 0: 1}
var _ func(m *slot.Marker) effect.Effect = effect.OfMarker
var _ = (uint8)(*new(effect.Op))
var _ map[effect.Op]int
var _ func(_ effect.Op) int = (effect.Op).KeyAt
var _ func(_ effect.Op) effect.KeyLayout = (effect.Op).Keys
var _ func(_ effect.Op) bool = (effect.Op).Known
var _ func(_ effect.Op) (first int, step int) = (effect.Op).NamesAt
var _ func(_ effect.Op) bool = (effect.Op).OnlyDeletes
var _ func(_ effect.Op) bool = (effect.Op).OnlyRemoves
var _ func(_ effect.Op) string = (effect.Op).String
var _ func(_ effect.Op) trait.Effect = (effect.Op).Traits
var _ func() []effect.Op = effect.Ops
var _ effect.Op = effect.PExpireAt
var _ = map[bool]int{false: 0, effect.PExpireAt == 3: 1}
var _ effect.Op = effect.PFAdd
var _ = map[bool]int{false: 0, effect.PFAdd == 62: 1}
var _ effect.KeyLayout = effect.PairKeys
var _ = map[bool]int{false: 0, effect.PairKeys == 3: 1}
var _ effect.Op = effect.Persist
var _ = map[bool]int{false: 0, effect.Persist == 4: 1}
var _ effect.Op = effect.RPop
var _ = map[bool]int{false: 0, effect.RPop == 27: 1}
var _ effect.Op = effect.RPush
var _ = map[bool]int{false: 0, effect.RPush == 25: 1}
var _ effect.Op = effect.SAdd
var _ = map[bool]int{false: 0, effect.SAdd == 36: 1}
var _ effect.Op = effect.SRem
var _ = map[bool]int{false: 0, effect.SRem == 37: 1}
var _ effect.KeyLayout = effect.SecondKey
var _ = map[bool]int{false: 0, effect.SecondKey == 5: 1}
var _ effect.Op = effect.Set
var _ = map[bool]int{false: 0, effect.Set == 1: 1}
var _ effect.Op = effect.SetBit
var _ = map[bool]int{false: 0, effect.SetBit == 60: 1}
var _ effect.Op = effect.SetRange
var _ = map[bool]int{false: 0, effect.SetRange == 6: 1}
var _ effect.Op = effect.SwapDB
var _ = map[bool]int{false: 0, effect.SwapDB == 10: 1}
var _ effect.Op = effect.XAck
var _ = map[bool]int{false: 0, effect.XAck == 49: 1}
var _ effect.Op = effect.XAdd
var _ = map[bool]int{false: 0, effect.XAdd == 44: 1}
var _ effect.Op = effect.XCfgSet
var _ = map[bool]int{false: 0, effect.XCfgSet == 51: 1}
var _ effect.Op = effect.XClaim
var _ = map[bool]int{false: 0, effect.XClaim == 50: 1}
var _ effect.Op = effect.XDel
var _ = map[bool]int{false: 0, effect.XDel == 45: 1}
var _ effect.Op = effect.XGroup
var _ = map[bool]int{false: 0, effect.XGroup == 48: 1}
var _ effect.Op = effect.XIDMPRecord
var _ = map[bool]int{false: 0, effect.XIDMPRecord == 52: 1}
var _ effect.Op = effect.XSetID
var _ = map[bool]int{false: 0, effect.XSetID == 47: 1}
var _ effect.Op = effect.XTrim
var _ = map[bool]int{false: 0, effect.XTrim == 46: 1}
var _ effect.Op = effect.ZAdd
var _ = map[bool]int{false: 0, effect.ZAdd == 40: 1}
var _ effect.Op = effect.ZRem
var _ = map[bool]int{false: 0, effect.ZRem == 41: 1}

type _ = mirror.Batch

var _ *int = &new(mirror.Batch).Shard
var _ **mirror.KeyRange = &new(mirror.Batch).Reset
var _ *[]log.Change = &new(mirror.Batch).Changes
var _ *log.Cursor = &new(mirror.Batch).Cursor
var _ *bool = &new(mirror.Batch).Rebuilding
var _ *[]byte = &new(mirror.Batch).Edge
var _ *int = &new(mirror.Batch).EdgeDB
var _ *string = &new(mirror.Batch).Position
var _ *error = &mirror.ErrFeedDisabled

type _ = mirror.KeyRange

var _ *[]byte = &new(mirror.KeyRange).From
var _ *[]byte = &new(mirror.KeyRange).To
var _ *int = &new(mirror.KeyRange).DB
var _ *int = &new(mirror.KeyRange).ToDB
var _ func(_ *mirror.KeyRange, key []byte) bool = (*mirror.KeyRange).Contains
var _ func(_ *mirror.KeyRange, db int, key []byte) bool = (*mirror.KeyRange).Has

type _ = mirror.Mirror

var _ *string = &new(mirror.Mirror).Addr
var _ *mirror.Store = &new(mirror.Mirror).Store
var _ *string = &new(mirror.Mirror).User
var _ *string = &new(mirror.Mirror).Password
var _ *func(ctx context.Context, addr string) (net.Conn, error) = &new(mirror.Mirror).Dial
var _ *[]string = &new(mirror.Mirror).Prefixes
var _ *string = &new(mirror.Mirror).Slots
var _ *bool = &new(mirror.Mirror).AllDBs
var _ *bool = &new(mirror.Mirror).Functions
var _ *func(ctx context.Context, b *mirror.Batch) error = &new(mirror.Mirror).Apply
var _ *func(ctx context.Context, shard int) (position string, err error) = &new(mirror.Mirror).Load
var _ *func(ctx context.Context, shard int, position string) error = &new(mirror.Mirror).Save
var _ *func(shard int) = &new(mirror.Mirror).Ready
var _ **slog.Logger = &new(mirror.Mirror).Logger
var _ func(_ *mirror.Mirror, ctx context.Context) error = (*mirror.Mirror).Run
var _ func(_ *mirror.Mirror) []mirror.Status = (*mirror.Mirror).Status
var _ func(_ *mirror.Mirror, ctx context.Context) ([]log.Cursor, error) = (*mirror.Mirror).Tails

type _ = mirror.Status

var _ *log.Cursor = &new(mirror.Status).Cursor
var _ *bool = &new(mirror.Status).Rebuilding
var _ *log.Cursor = &new(mirror.Status).Tail
var _ *int = &new(mirror.Status).Copies
var _ *uint64 = &new(mirror.Status).Changes
var _ *error = &new(mirror.Status).Err
var _ map[mirror.Status]int
var _ func(_ *mirror.Status) (frames uint64, known bool) = (*mirror.Status).Behind
var _ func(_ mirror.Store) feed.Source = (mirror.Store).MirrorSource
var _ mirror.Store = (interface{ MirrorSource() feed.Source })(nil)
var _ func(argv [][]byte) [][]byte = mirror.WithoutTTL

var _ func(dst []byte, f float64) []byte = resp.AppendDouble
var _ func(_ resp.BatchPreviewer, c *resp.Conn, requests [][][]byte) = (resp.BatchPreviewer).PreviewBatch
var _ resp.BatchPreviewer = (interface {
	PreviewBatch(c *resp.Conn, requests [][][]byte)
})(nil)

type _ = resp.Config

var _ *int = &new(resp.Config).Loops
var _ *int = &new(resp.Config).MaxClients
var _ *resp.SpareOptions = &new(resp.Config).Spare
var _ *int64 = &new(resp.Config).MaxBulk
var _ *int64 = &new(resp.Config).QueryBuffer
var _ **resp.OutputBounds = &new(resp.Config).Output
var _ *time.Duration = &new(resp.Config).IdleTimeout
var _ *time.Duration = &new(resp.Config).KeepAlive
var _ *int = &new(resp.Config).Backlog
var _ *int = &new(resp.Config).ReadBuffer
var _ *bool = &new(resp.Config).Portable
var _ **slog.Logger = &new(resp.Config).Logger
var _ *func(c *resp.Conn, value any, stack []byte) = &new(resp.Config).OnPanic

type _ = resp.Conn

var _ *resp.Writer = &new(resp.Conn).W
var _ *any = &new(resp.Conn).Data
var _ func(_ *resp.Conn) bool = (*resp.Conn).Claim
var _ func(_ *resp.Conn) = (*resp.Conn).Close
var _ func(_ *resp.Conn) = (*resp.Conn).CloseAfterReply
var _ func(_ *resp.Conn) time.Time = (*resp.Conn).Created
var _ func(_ *resp.Conn, to func(nc net.Conn, input []byte)) = (*resp.Conn).Detach
var _ func(_ *resp.Conn) int = (*resp.Conn).FD
var _ func(_ *resp.Conn, b []byte) = (*resp.Conn).Give
var _ func(_ *resp.Conn) bool = (*resp.Conn).Held
var _ func(_ *resp.Conn) = (*resp.Conn).Hold
var _ func(_ *resp.Conn) uint64 = (*resp.Conn).ID
var _ func(_ *resp.Conn) bool = (*resp.Conn).IsClosed
var _ func(_ *resp.Conn) time.Time = (*resp.Conn).LastActive
var _ func(_ *resp.Conn) string = (*resp.Conn).LocalAddr
var _ func(_ *resp.Conn) *any = (*resp.Conn).LoopData
var _ func(_ *resp.Conn) int = (*resp.Conn).OutputPending
var _ func(_ *resp.Conn) = (*resp.Conn).Park
var _ func(_ *resp.Conn) = (*resp.Conn).ParkRunning
var _ func(_ *resp.Conn) bool = (*resp.Conn).Parked
var _ func(_ *resp.Conn, fn func()) = (*resp.Conn).Post
var _ func(_ *resp.Conn) (args int, used int, free int) = (*resp.Conn).QueryBuffer
var _ func(_ *resp.Conn, text string) = (*resp.Conn).Refuse
var _ func(_ *resp.Conn, fn func()) = (*resp.Conn).Release
var _ func(_ *resp.Conn) string = (*resp.Conn).RemoteAddr
var _ func(_ *resp.Conn, fn func()) = (*resp.Conn).Resume
var _ func(_ *resp.Conn, ok bool) = (*resp.Conn).SetAuthenticated
var _ func(_ *resp.Conn, on bool) = (*resp.Conn).SetIdleExempt
var _ func(_ *resp.Conn, b *resp.OutputBounds) = (*resp.Conn).SetOutputBounds
var _ func(_ *resp.Conn) = (*resp.Conn).Unclaim
var _ func(_ *resp.Conn) int = (*resp.Conn).Unsent
var _ number = resp.DefaultMaxBulk
var _ = map[bool]int{false: 0, resp.DefaultMaxBulk == 536870912: 1}
var _ number = resp.DefaultOutputHard
var _ = map[bool]int{false: 0, resp.DefaultOutputHard == 268435456: 1}
var _ number = resp.DefaultQueryBuffer
var _ = map[bool]int{false: 0, resp.DefaultQueryBuffer == 1073741824: 1}
var _ *error = &resp.ErrClosed
var _ *error = &resp.ErrDetached
var _ *error = &resp.ErrIdle
var _ *error = &resp.ErrIncomplete
var _ *error = &resp.ErrOutputLimit
var _ *error = &resp.ErrPanic
var _ *error = &resp.ErrQueryBuffer
var _ *error = &resp.ErrServerClosed
var _ *error = &resp.ErrShutdown
var _ func(_ resp.Handler, c *resp.Conn, err error) = (resp.Handler).Closed
var _ func(_ resp.Handler, c *resp.Conn, args [][]byte) = (resp.Handler).Command
var _ func(_ resp.Handler, touched []*resp.Conn) = (resp.Handler).EndTurn
var _ func(_ resp.Handler, c *resp.Conn) = (resp.Handler).Opened
var _ resp.Handler = (interface {
	Closed(c *resp.Conn, err error)
	Command(c *resp.Conn, args [][]byte)
	EndTurn(touched []*resp.Conn)
	Opened(c *resp.Conn)
})(nil)
var _ func(b []byte) = resp.LeaveBuffer

type _ = resp.Limits

var _ *atomic.Int64 = &new(resp.Limits).MaxBulk
var _ *atomic.Int64 = &new(resp.Limits).QueryBuffer
var _ *atomic.Bool = &new(resp.Limits).AnyCount
var _ map[resp.Limits]int

type _ = resp.ListenOptions

var _ *uint32 = &new(resp.ListenOptions).Mode
var _ **tls.Config = &new(resp.ListenOptions).TLS
var _ map[resp.ListenOptions]int
var _ func(lim *resp.Limits) *resp.Reader = resp.NewReader
var _ func(h resp.Handler, cfg resp.Config) (*resp.Server, error) = resp.NewServer

type _ = resp.OutputBounds

var _ map[resp.OutputBounds]int
var _ func(_ *resp.OutputBounds, hard int64, soft int64, seconds int64) = (*resp.OutputBounds).Set
var _ func(_ resp.OutputObserver, c *resp.Conn) = (resp.OutputObserver).Unsent
var _ resp.OutputObserver = (interface{ Unsent(c *resp.Conn) })(nil)

type _ = resp.Pipeline

var _ map[resp.Pipeline]int
var _ func(_ *resp.Pipeline) [][][]byte = (*resp.Pipeline).Coming
var _ func(_ *resp.Pipeline) [][]byte = (*resp.Pipeline).Next
var _ func(_ resp.Pipeliner, c *resp.Conn, p *resp.Pipeline) = (resp.Pipeliner).Pipeline
var _ resp.Pipeliner = (interface {
	Pipeline(c *resp.Conn, p *resp.Pipeline)
})(nil)
var _ func(_ resp.Previewer, c *resp.Conn, requests [][][]byte) = (resp.Previewer).Preview
var _ resp.Previewer = (interface {
	Preview(c *resp.Conn, requests [][][]byte)
})(nil)

type _ = resp.ProtocolError

var _ map[resp.ProtocolError]int
var _ func(_ *resp.ProtocolError) string = (*resp.ProtocolError).Error

type _ = resp.Reader

var _ func(_ *resp.Reader, n int) = (*resp.Reader).Advance
var _ func(_ *resp.Reader) int = (*resp.Reader).Buffered
var _ func(_ *resp.Reader) = (*resp.Reader).Close
var _ func(_ *resp.Reader) = (*resp.Reader).EndTurn
var _ func(_ *resp.Reader, p []byte) = (*resp.Reader).Feed
var _ func(_ *resp.Reader) int = (*resp.Reader).Held
var _ func(_ *resp.Reader) ([][]byte, error) = (*resp.Reader).Next
var _ func(_ *resp.Reader, ok bool) = (*resp.Reader).SetAuthenticated
var _ func(_ *resp.Reader) = (*resp.Reader).Settle
var _ func(_ *resp.Reader) []byte = (*resp.Reader).Space
var _ func(b []byte) = resp.ReturnBuffer

type _ = resp.Server

var _ func(_ *resp.Server, nc net.Conn, input []byte, data any) = (*resp.Server).Adopt
var _ func(_ *resp.Server, nl net.Listener, secure *tls.Config) error = (*resp.Server).AdoptListener
var _ func(_ *resp.Server) = (*resp.Server).CheckOutput
var _ func(_ *resp.Server, fn func(conns []*resp.Conn)) = (*resp.Server).Do
var _ func(_ *resp.Server, fn func(conns []*resp.Conn), done func()) = (*resp.Server).DoAsync
var _ func(_ *resp.Server) *resp.Limits = (*resp.Server).Limits
var _ func(_ *resp.Server, network string, addr string, opt resp.ListenOptions) (net.Addr, error) = (*resp.Server).Listen
var _ func(_ *resp.Server) int = (*resp.Server).Loops
var _ func(_ *resp.Server) bool = (*resp.Server).Reserve
var _ func(_ *resp.Server) error = (*resp.Server).Serve
var _ func(_ *resp.Server, nc net.Conn) = (*resp.Server).ServeConn
var _ func(_ *resp.Server, nc net.Conn) = (*resp.Server).ServeSpare
var _ func(_ *resp.Server, d time.Duration) = (*resp.Server).SetIdleTimeout
var _ func(_ *resp.Server, d time.Duration) error = (*resp.Server).SetKeepAlive
var _ func(_ *resp.Server, n int) = (*resp.Server).SetMaxClients
var _ func(_ *resp.Server, n int) = (*resp.Server).SetMaxFiles
var _ func(_ *resp.Server, ctx context.Context) error = (*resp.Server).Shutdown
var _ func(_ *resp.Server) resp.Stats = (*resp.Server).Stats
var _ func(_ *resp.Server, a net.Addr) = (*resp.Server).Unlisten
var _ func(_ *resp.Server) = (*resp.Server).Unreserve
var _ func(_ resp.ShortTurner) bool = (resp.ShortTurner).ShortTurns
var _ resp.ShortTurner = (interface{ ShortTurns() bool })(nil)

type _ = resp.SpareOptions

var _ *int = &new(resp.SpareOptions).Clients
var _ *func(first []byte) bool = &new(resp.SpareOptions).Admits
var _ *time.Duration = &new(resp.SpareOptions).Patience

type _ = resp.Stats

var _ *int = &new(resp.Stats).Clients
var _ *uint64 = &new(resp.Stats).Connections
var _ *uint64 = &new(resp.Stats).Rejected
var _ *uint64 = &new(resp.Stats).BytesIn
var _ *uint64 = &new(resp.Stats).BytesOut
var _ map[resp.Stats]int
var _ func(n int) []byte = resp.TakeBuffer

type _ = resp.Writer

var _ *[]byte = &new(resp.Writer).Buf
var _ *int = &new(resp.Writer).Proto
var _ func(_ *resp.Writer, n int) = (*resp.Writer).Array
var _ func(_ *resp.Writer, v bool) = (*resp.Writer).Bool
var _ func(_ *resp.Writer, b []byte) = (*resp.Writer).Bulk
var _ func(_ *resp.Writer, s string) = (*resp.Writer).BulkString
var _ func(_ *resp.Writer, f float64) = (*resp.Writer).Double
var _ func(_ *resp.Writer, msg string) = (*resp.Writer).Error
var _ func(_ *resp.Writer, n int64) = (*resp.Writer).Int
var _ func(_ *resp.Writer, n int) = (*resp.Writer).Map
var _ func(_ *resp.Writer) = (*resp.Writer).Null
var _ func(_ *resp.Writer) = (*resp.Writer).NullArray
var _ func(_ *resp.Writer) = (*resp.Writer).OK
var _ func(_ *resp.Writer, n int) = (*resp.Writer).Push
var _ func(_ *resp.Writer) bool = (*resp.Writer).RESP3
var _ func(_ *resp.Writer, b []byte) = (*resp.Writer).Raw
var _ func(_ *resp.Writer, n int) = (*resp.Writer).Set
var _ func(_ *resp.Writer, s string) = (*resp.Writer).Simple
var _ func(_ *resp.Writer, n uint64) = (*resp.Writer).Uint
var _ func(_ *resp.Writer, format string, text string) = (*resp.Writer).Verbatim
var _ func(_ *resp.Writer, format string, start int) = (*resp.Writer).VerbatimFrom

var _ func(fsys vfs.FS, data string, id string) (dir string, err error) = snapshot.Begin

type _ = snapshot.Candidate

var _ *snapshot.Set = &new(snapshot.Candidate).Set
var _ *bool = &new(snapshot.Candidate).InUse
var _ *bool = &new(snapshot.Candidate).Reachable
var _ *int64 = &new(snapshot.Candidate).LogBytes
var _ *int64 = &new(snapshot.Candidate).AllBytes
var _ *int = &new(snapshot.Candidate).Generations
var _ *bool = &new(snapshot.Candidate).BeforeFlush
var _ func(_ *snapshot.Candidate, fsys vfs.FS, tmp string, dir *log.Dir) error = (*snapshot.Candidate).Anchor
var _ func(_ *snapshot.Candidate) (n int64) = (*snapshot.Candidate).Bytes
var _ func(_ *snapshot.Candidate, h *snapshot.Header, shard int, seed uint64) error = (*snapshot.Candidate).Check
var _ func(_ *snapshot.Candidate, fsys vfs.FS, dir *log.Dir) error = (*snapshot.Candidate).CheckAnchor
var _ func(_ *snapshot.Candidate) []log.Cursor = (*snapshot.Candidate).Cursors
var _ func(_ *snapshot.Candidate) (n uint64) = (*snapshot.Candidate).Keys
var _ func(_ *snapshot.Candidate, fsys vfs.FS, dir *log.Dir) error = (*snapshot.Candidate).VerifyAnchor
var _ func(fsys vfs.FS, data string, id string) (snapshot.Set, error) = snapshot.CheckSet

type _ = snapshot.Decision

var _ *string = &new(snapshot.Decision).ID
var _ *int64 = &new(snapshot.Decision).TimeMS
var _ *uint64 = &new(snapshot.Decision).Keys
var _ *int64 = &new(snapshot.Decision).Bytes
var _ *bool = &new(snapshot.Decision).Keep
var _ *string = &new(snapshot.Decision).Reason
var _ map[snapshot.Decision]int
var _ func(data string, id string) string = snapshot.Dir
var _ *error = &snapshot.ErrCorrupt
var _ *error = &snapshot.ErrNoIndex
var _ *error = &snapshot.ErrVersion
var _ func(fsys vfs.FS, path string, db uint16, key []byte, fold func(*effect.Effect) error) (h snapshot.Header, err error) = snapshot.Find
var _ func(fsys vfs.FS, path string, db uint16, keys [][]byte, fold func(*effect.Effect) error) (snapshot.Header, error) = snapshot.FindAll
var _ func(id uint64) string = snapshot.FormatID

type _ = snapshot.Header

var _ *int = &new(snapshot.Header).Shard
var _ *int = &new(snapshot.Header).Shards
var _ *uint64 = &new(snapshot.Header).Set
var _ *log.Cursor = &new(snapshot.Header).Cursor
var _ *int64 = &new(snapshot.Header).TimeMS
var _ *uint64 = &new(snapshot.Header).HashSeed
var _ *bool = &new(snapshot.Header).Databases
var _ *bool = &new(snapshot.Header).Marker
var _ map[snapshot.Header]int
var _ func(_ *snapshot.Header, id string, shard int, shards int, at log.Cursor, seed uint64) error = (*snapshot.Header).Check
var _ func(_ *snapshot.Header) error = (*snapshot.Header).Validate

type _ = snapshot.Info

var _ *uint64 = &new(snapshot.Info).Frames
var _ *uint64 = &new(snapshot.Info).Keys
var _ *int64 = &new(snapshot.Info).Bytes
var _ *int64 = &new(snapshot.Info).FrameBytes
var _ map[snapshot.Info]int
var _ func(fsys vfs.FS, data string, id string) (snapshot.Set, error) = snapshot.Inspect
var _ func(text string) bool = snapshot.IsID

type _ = snapshot.Keep

var _ *int = &new(snapshot.Keep).Count
var _ *time.Duration = &new(snapshot.Keep).Time
var _ *time.Duration = &new(snapshot.Keep).LogTime
var _ *int64 = &new(snapshot.Keep).LogBytes
var _ *time.Duration = &new(snapshot.Keep).History
var _ *int64 = &new(snapshot.Keep).Most
var _ *bool = &new(snapshot.Keep).Flushes
var _ map[snapshot.Keep]int
var _ func(fsys vfs.FS, path string, db uint16, from []byte, visit func(key []byte) (bool, error)) error = snapshot.KeysFrom
var _ func(fsys vfs.FS, data string) (ids []string, err error) = snapshot.Left
var _ func(fsys vfs.FS, data string) ([]string, error) = snapshot.List
var _ func(fs vfs.FS, path string, fold func(*effect.Effect) error) (h snapshot.Header, info snapshot.Info, err error) = snapshot.Load
var _ func(fs vfs.FS, path string, fold func(e *effect.Effect, next []byte) error) (h snapshot.Header, info snapshot.Info, err error) = snapshot.LoadAhead
var _ func(fsys vfs.FS, path string, from []byte, within func(key []byte) bool, fold func(*effect.Effect) error) error = snapshot.LoadRange
var _ func(sets []snapshot.Candidate, k snapshot.Keep, nowMS int64) (plan []snapshot.Decision, window int, short bool) = snapshot.Plan
var _ func(fsys vfs.FS, data string, tmp string, set snapshot.Set) error = snapshot.Publish
var _ func(path string) (log.Cursor, error) = snapshot.ReadCursor
var _ func(fs vfs.FS, path string) (snapshot.Header, error) = snapshot.ReadHeader
var _ func(fsys vfs.FS, data string, id string) (snapshot.Set, error) = snapshot.ReadSet
var _ func(fsys vfs.FS, data string, id string) error = snapshot.Remove
var _ func(fsys vfs.FS, data string) error = snapshot.RemoveLeft
var _ func(fsys vfs.FS, data string, id string) (dir string, err error) = snapshot.Resume

type _ = snapshot.Set

var _ *int = &new(snapshot.Set).Version
var _ *string = &new(snapshot.Set).ID
var _ *int64 = &new(snapshot.Set).TimeMS
var _ *[]snapshot.ShardSet = &new(snapshot.Set).Shards
var _ *string = &new(snapshot.Set).Digest
var _ *bool = &new(snapshot.Set).Databases
var _ *bool = &new(snapshot.Set).Marker
var _ func(_ *snapshot.Set, fsys vfs.FS, tmp string, dir *log.Dir) error = (*snapshot.Set).Anchor
var _ func(_ *snapshot.Set) (n int64) = (*snapshot.Set).Bytes
var _ func(_ *snapshot.Set, h *snapshot.Header, shard int, seed uint64) error = (*snapshot.Set).Check
var _ func(_ *snapshot.Set, fsys vfs.FS, dir *log.Dir) error = (*snapshot.Set).CheckAnchor
var _ func(_ *snapshot.Set) []log.Cursor = (*snapshot.Set).Cursors
var _ func(_ *snapshot.Set) (n uint64) = (*snapshot.Set).Keys
var _ func(_ *snapshot.Set, fsys vfs.FS, dir *log.Dir) error = (*snapshot.Set).VerifyAnchor
var _ text = snapshot.SetFile
var _ = map[bool]int{false: 0, snapshot.SetFile == "SET": 1}
var _ func(set string, shard int) string = snapshot.ShardPath

type _ = snapshot.ShardSet

var _ *uint64 = &new(snapshot.ShardSet).Generation
var _ *uint64 = &new(snapshot.ShardSet).Offset
var _ *uint64 = &new(snapshot.ShardSet).Keys
var _ *int64 = &new(snapshot.ShardSet).Bytes
var _ *int64 = &new(snapshot.ShardSet).FrameBytes
var _ map[snapshot.ShardSet]int
var _ = (func(emit func(*effect.Effect) error, done func() error) error)(*new(snapshot.Source))
var _ func(fsys vfs.FS, data string) (bytes int64) = snapshot.UnpublishedBytes
var _ func(fs vfs.FS, path string, h snapshot.Header, src snapshot.Source) (info snapshot.Info, err error) = snapshot.WriteShard

var _ func(dst []byte, f float64) []byte = state.AppendScore
var _ func(b []byte, t state.BitType, off int64) int64 = state.BitField

type _ = state.BitType

var _ *bool = &new(state.BitType).Signed
var _ *int = &new(state.BitType).Bits
var _ map[state.BitType]int

type _ = state.Change

var _ *int = &new(state.Change).Created
var _ *int = &new(state.Change).Removed
var _ *bool = &new(state.Change).Flushed
var _ map[state.Change]int

type _ = state.Consumer

var _ func(_ *state.Consumer) int64 = (*state.Consumer).Active
var _ func(_ *state.Consumer) []byte = (*state.Consumer).Name
var _ func(_ *state.Consumer) int = (*state.Consumer).Pending
var _ func(_ *state.Consumer) int64 = (*state.Consumer).Seen
var _ func(_ *state.Consumer, seen int64, active int64) = (*state.Consumer).SetTimes
var _ func(_ *state.Consumer, ms int64) = (*state.Consumer).Touch

type _ = state.Copy

var _ func(_ *state.Copy, key []byte, f func(*effect.Effect)) = (*state.Copy).Rebuild
var _ func(_ *state.Copy, ks *state.Keyspace, key []byte, f func(*effect.Effect)) = (*state.Copy).Restore
var _ func() state.Limits = state.DefaultLimits
var _ number = state.DefaultProducerIDs
var _ = map[bool]int{false: 0, state.DefaultProducerIDs == 100: 1}
var _ number = state.DefaultProducerSeconds
var _ = map[bool]int{false: 0, state.DefaultProducerSeconds == 100: 1}
var _ func(s *state.Set, others []*state.Set, f func(member []byte) bool) bool = state.Diff

type _ = state.Entry

var _ map[state.Entry]int
var _ func(_ state.Entry) uint32 = (state.Entry).Access
var _ func(_ state.Entry, buf []byte) (state.Copy, []byte) = (state.Entry).Copy
var _ func(_ state.Entry) (ms int64, ok bool) = (state.Entry).Deadline
var _ func(_ state.Entry) uint64 = (state.Entry).Digest
var _ func(_ state.Entry) int = (state.Entry).Elements
var _ func(_ state.Entry) (ms int64, ok bool) = (state.Entry).FieldDeadline
var _ func(_ state.Entry) uint8 = (state.Entry).Freq
var _ func(_ state.Entry) []byte = (state.Entry).Key
var _ func(_ state.Entry) bool = (state.Entry).Large
var _ func(_ state.Entry) int = (state.Entry).ListLen
var _ func(_ state.Entry) = (state.Entry).Prefetch
var _ func(_ state.Entry) state.Type = (state.Entry).Type
var _ func(_ state.Entry) []byte = (state.Entry).Value
var _ func(_ state.Entry) []byte = (state.Entry).ValueToCopy
var _ func(_ state.Entry) state.Fields = (state.Entry).WalkFields
var _ func(_ state.Entry) state.List = (state.Entry).WalkList
var _ func(_ state.Entry) state.Set = (state.Entry).WalkSet
var _ func(_ state.Entry) state.Stream = (state.Entry).WalkStream
var _ func(_ state.Entry) state.ZSet = (state.Entry).WalkZSet
var _ *error = &state.ErrFold
var _ *error = &state.ErrNoMemory

type _ = state.Excerpt

var _ *state.Keyspace = &new(state.Excerpt).Keyspace
var _ func(_ *state.Excerpt, start []byte, f func(state.Entry) bool) = (*state.Excerpt).AscendFrom
var _ func(_ *state.Excerpt, prefix []byte, f func(state.Entry) bool) = (*state.Excerpt).AscendPrefix
var _ func(_ *state.Excerpt) = (*state.Excerpt).BeginBulk
var _ func(_ *state.Excerpt) error = (*state.Excerpt).Check
var _ func(_ *state.Excerpt) = (*state.Excerpt).Close
var _ func(_ *state.Excerpt) bool = (*state.Excerpt).Compacting
var _ func(_ *state.Excerpt) = (*state.Excerpt).CountSlots
var _ func(_ *state.Excerpt, prefix []byte, now int64) (keys int, digest uint64) = (*state.Excerpt).Digest
var _ func(_ *state.Excerpt, nowMS int64, limit int, f func(key []byte)) = (*state.Excerpt).Due
var _ func(_ *state.Excerpt, nowMS int64, limit int, f func(key []byte, names [][]byte)) = (*state.Excerpt).DueFields
var _ func(_ *state.Excerpt, s *state.Stream, g *state.Group, f func(state.Nack) bool) = (*state.Excerpt).EachIdle
var _ func(_ *state.Excerpt, e state.Entry) string = (*state.Excerpt).Encoding
var _ func(_ *state.Excerpt) = (*state.Excerpt).EndBulk
var _ func(_ *state.Excerpt, keys [][]byte) *state.Excerpt = (*state.Excerpt).Excerpt
var _ func(_ *state.Excerpt, e state.Entry) (h state.Fields) = (*state.Excerpt).Fields
var _ func(_ *state.Excerpt, e *effect.Effect) (state.Change, error) = (*state.Excerpt).Fold
var _ func(_ *state.Excerpt, e state.Entry, seconds uint32) uint8 = (*state.Excerpt).Freq
var _ func(_ *state.Excerpt, key []byte) uint64 = (*state.Excerpt).Hash
var _ func(_ *state.Excerpt) int = (*state.Excerpt).Hidden
var _ func(_ *state.Excerpt, key []byte) bool = (*state.Excerpt).Hides
var _ func(_ *state.Excerpt, e state.Entry) byte = (*state.Excerpt).Hint
var _ func(_ *state.Excerpt) state.Hold = (*state.Excerpt).Hold
var _ func(_ *state.Excerpt, n int) (more bool) = (*state.Excerpt).Housekeep
var _ func(_ *state.Excerpt, from *state.Keyspace) = (*state.Excerpt).Inherit
var _ func(_ *state.Excerpt) int = (*state.Excerpt).Len
var _ func(_ *state.Excerpt, n int) int = (*state.Excerpt).LenInSlot
var _ func(_ *state.Excerpt) int = (*state.Excerpt).LenWithDeadline
var _ func(_ *state.Excerpt) *state.Libraries = (*state.Excerpt).Libraries
var _ func(_ *state.Excerpt, e state.Entry) (l state.List) = (*state.Excerpt).List
var _ func(_ *state.Excerpt, key []byte) (state.Entry, bool) = (*state.Excerpt).Lookup
var _ func(_ *state.Excerpt, h uint64, key []byte) (state.Entry, bool) = (*state.Excerpt).LookupHash
var _ func(_ *state.Excerpt) *slot.Marker = (*state.Excerpt).Marker
var _ func(_ *state.Excerpt) arena.Stats = (*state.Excerpt).Memory
var _ func(_ *state.Excerpt) (ms int64, ok bool) = (*state.Excerpt).NextDeadline
var _ func(_ *state.Excerpt) state.Pin = (*state.Excerpt).Pin
var _ func(_ *state.Excerpt, key []byte) state.Pin = (*state.Excerpt).PinKey
var _ func(_ *state.Excerpt, p state.Place) state.Place = (*state.Excerpt).PrefetchBelow
var _ func(_ *state.Excerpt, h uint64, element []byte) (p state.Place) = (*state.Excerpt).PrefetchBranch
var _ func(_ *state.Excerpt, p state.Place) = (*state.Excerpt).PrefetchElement
var _ func(_ *state.Excerpt, wanted []state.Wanted) = (*state.Excerpt).PrefetchElements
var _ func(_ *state.Excerpt, h uint64) = (*state.Excerpt).PrefetchIndex
var _ func(_ *state.Excerpt, hashes []uint64) = (*state.Excerpt).PrefetchIndexes
var _ func(_ *state.Excerpt, h uint64, element []byte) state.Place = (*state.Excerpt).PrefetchLeaf
var _ func(_ *state.Excerpt, h uint64) = (*state.Excerpt).PrefetchRecord
var _ func(_ *state.Excerpt, hashes []uint64) = (*state.Excerpt).PrefetchRecords
var _ func(_ *state.Excerpt, p state.ScorePlace) = (*state.Excerpt).PrefetchScoreLeaf
var _ func(_ *state.Excerpt, p state.Place, newScore []byte) (places [2]state.ScorePlace) = (*state.Excerpt).PrefetchScores
var _ func(_ *state.Excerpt, s state.Span) = (*state.Excerpt).Presort
var _ func(_ *state.Excerpt, rnd uint64) (state.Entry, bool) = (*state.Excerpt).Random
var _ func(_ *state.Excerpt, rnd uint64) (state.Entry, bool) = (*state.Excerpt).RandomVolatile
var _ func(_ *state.Excerpt, e state.Entry, emit func(effect.Effect)) = (*state.Excerpt).Rebuild
var _ func(_ *state.Excerpt, n int, nowMS int64) (moved int, more bool) = (*state.Excerpt).Reclaim
var _ func(_ *state.Excerpt) = (*state.Excerpt).Release
var _ func(_ *state.Excerpt, n *state.Need) error = (*state.Excerpt).Reserve
var _ func(_ *state.Excerpt, dst []state.Entry, n int, rnd uint64) []state.Entry = (*state.Excerpt).Sample
var _ func(_ *state.Excerpt, cursor uint64, count int, f func(state.Entry)) (next uint64) = (*state.Excerpt).Scan
var _ func(_ *state.Excerpt, e state.Entry) (s state.Set) = (*state.Excerpt).Set
var _ func(_ *state.Excerpt, e state.Entry, seconds uint32, freq uint8) = (*state.Excerpt).SetAccess
var _ func(_ *state.Excerpt, seconds uint32) = (*state.Excerpt).SetAccessClock
var _ func(_ *state.Excerpt, ms int64) = (*state.Excerpt).SetClock
var _ func(_ *state.Excerpt, e state.Entry, hint byte) = (*state.Excerpt).SetHint
var _ func(_ *state.Excerpt, on bool, factor int, decay int) = (*state.Excerpt).SetLFU
var _ func(_ *state.Excerpt) (keys int, withDeadline int) = (*state.Excerpt).Shown
var _ func(_ *state.Excerpt, e state.Entry) int = (*state.Excerpt).Size
var _ func(_ *state.Excerpt) (e state.Entry, ok bool) = (*state.Excerpt).Soonest
var _ func(_ *state.Excerpt) *state.Stage = (*state.Excerpt).Stage
var _ func(_ *state.Excerpt, prefix []byte, now int64) state.PrefixStats = (*state.Excerpt).Stats
var _ func(_ *state.Excerpt, e state.Entry) state.Stream = (*state.Excerpt).Stream
var _ func(_ *state.Excerpt, e state.Entry, seconds uint32) = (*state.Excerpt).Touch
var _ func(_ *state.Excerpt) int = (*state.Excerpt).Trash
var _ func(_ *state.Excerpt, e state.Entry) int64 = (*state.Excerpt).UsedBy
var _ func(_ *state.Excerpt) int64 = (*state.Excerpt).UsedBytes
var _ func(_ *state.Excerpt) *state.View = (*state.Excerpt).View
var _ func(_ *state.Excerpt, e state.Entry) (z state.ZSet) = (*state.Excerpt).ZSet

type _ = state.Field

var _ *[]byte = &new(state.Field).Name
var _ *[]byte = &new(state.Field).Value
var _ *int64 = &new(state.Field).Deadline
var _ func(_ *state.Field, nowMS int64) bool = (*state.Field).Live

type _ = state.Fields

var _ func(_ *state.Fields, i int) state.Field = (*state.Fields).At
var _ func(_ *state.Fields, nowMS int64, limit int) [][]byte = (*state.Fields).Due
var _ func(_ *state.Fields, f func(*state.Field) bool) bool = (*state.Fields).Each
var _ func(_ *state.Fields, name []byte) (f state.Field, ok bool) = (*state.Fields).Get
var _ func(_ *state.Fields, name []byte) (found bool) = (*state.Fields).Has
var _ func(_ *state.Fields, name []byte, p *state.Place) bool = (*state.Fields).HasAt
var _ func(_ *state.Fields) int = (*state.Fields).Len
var _ func(_ *state.Fields) int64 = (*state.Fields).NextDeadline
var _ func(_ *state.Fields, cursor uint64, count int, f func(*state.Field)) (next uint64) = (*state.Fields).Scan
var _ func(_ *state.Fields, f func(state.Field) bool) bool = (*state.Fields).Visit
var _ func(_ *state.Fields, f func(name []byte, value []byte, deadline int64) bool) bool = (*state.Fields).VisitParts

type _ = state.Group

var _ func(_ *state.Group, name []byte) (state.Consumer, bool) = (*state.Group).Consumer
var _ func(_ *state.Group, f func(state.Consumer) bool) bool = (*state.Group).EachConsumer
var _ func(_ *state.Group, from state.StreamID, f func(state.Nack) bool) = (*state.Group).EachPending
var _ func(_ *state.Group, x state.Consumer, from state.StreamID, f func(state.Nack) bool) = (*state.Group).EachPendingOf
var _ func(_ *state.Group) state.StreamID = (*state.Group).LastID
var _ func(_ *state.Group) state.StreamID = (*state.Group).LastPending
var _ func(_ *state.Group) []byte = (*state.Group).Name
var _ func(_ *state.Group) int = (*state.Group).NumConsumers
var _ func(_ *state.Group) int = (*state.Group).Pending
var _ func(_ *state.Group, id state.StreamID) (state.Nack, bool) = (*state.Group).PendingEntry
var _ func(_ *state.Group) int64 = (*state.Group).Read

type _ = state.HLL

var _ func(_ *state.HLL, element []byte) (changed bool, valid bool) = (*state.HLL).Add
var _ func(_ state.HLL) []byte = (state.HLL).Bytes
var _ func(_ state.HLL) state.HLL = (state.HLL).Clone
var _ func(_ state.HLL) (uint64, bool) = (state.HLL).Count
var _ func(_ state.HLL) (string, bool) = (state.HLL).Decode
var _ func(_ state.HLL, f func(register int, value byte)) bool = (state.HLL).Each
var _ func(_ state.HLL) bool = (state.HLL).Intact
var _ func(_ state.HLL, n int) state.HLL = (state.HLL).Limit
var _ func(_ *state.HLL, r *state.Registers) (changed bool, valid bool) = (*state.HLL).Raise
var _ func(_ state.HLL, element []byte) bool = (state.HLL).Raises
var _ func(_ state.HLL) bool = (state.HLL).Sparse
var _ func(_ *state.HLL) bool = (*state.HLL).ToDense
var _ number = state.HLLDenseSize
var _ = map[bool]int{false: 0, state.HLLDenseSize == 12304: 1}
var _ number = state.HLLSparseMax
var _ = map[bool]int{false: 0, state.HLLSparseMax == 3000: 1}
var _ func(seed uint64, key []byte) uint64 = state.Hash

type _ = state.Hold

var _ map[state.Hold]int
var _ func(_ state.Hold) = (state.Hold).Close
var _ func(sets []*state.Set, f func(member []byte) bool) bool = state.Inter
var _ func(sets []*state.Set, limit int) (n int) = state.InterCard

type _ = state.Iterator

var _ map[state.Iterator]int
var _ func(_ *state.Iterator) (e state.Entry, ok bool) = (*state.Iterator).Next

type _ = state.Keyspace

var _ *state.Limits = &new(state.Keyspace).Limits
var _ func(_ *state.Keyspace, start []byte, f func(state.Entry) bool) = (*state.Keyspace).AscendFrom
var _ func(_ *state.Keyspace, prefix []byte, f func(state.Entry) bool) = (*state.Keyspace).AscendPrefix
var _ func(_ *state.Keyspace) = (*state.Keyspace).BeginBulk
var _ func(_ *state.Keyspace) error = (*state.Keyspace).Check
var _ func(_ *state.Keyspace) bool = (*state.Keyspace).Compacting
var _ func(_ *state.Keyspace) = (*state.Keyspace).CountSlots
var _ func(_ *state.Keyspace, prefix []byte, now int64) (keys int, digest uint64) = (*state.Keyspace).Digest
var _ func(_ *state.Keyspace, nowMS int64, limit int, f func(key []byte)) = (*state.Keyspace).Due
var _ func(_ *state.Keyspace, nowMS int64, limit int, f func(key []byte, names [][]byte)) = (*state.Keyspace).DueFields
var _ func(_ *state.Keyspace, s *state.Stream, g *state.Group, f func(state.Nack) bool) = (*state.Keyspace).EachIdle
var _ func(_ *state.Keyspace, e state.Entry) string = (*state.Keyspace).Encoding
var _ func(_ *state.Keyspace) = (*state.Keyspace).EndBulk
var _ func(_ *state.Keyspace, keys [][]byte) *state.Excerpt = (*state.Keyspace).Excerpt
var _ func(_ *state.Keyspace, e state.Entry) (h state.Fields) = (*state.Keyspace).Fields
var _ func(_ *state.Keyspace, e *effect.Effect) (state.Change, error) = (*state.Keyspace).Fold
var _ func(_ *state.Keyspace, e state.Entry, seconds uint32) uint8 = (*state.Keyspace).Freq
var _ func(_ *state.Keyspace, key []byte) uint64 = (*state.Keyspace).Hash
var _ func(_ *state.Keyspace) int = (*state.Keyspace).Hidden
var _ func(_ *state.Keyspace, key []byte) bool = (*state.Keyspace).Hides
var _ func(_ *state.Keyspace, e state.Entry) byte = (*state.Keyspace).Hint
var _ func(_ *state.Keyspace) state.Hold = (*state.Keyspace).Hold
var _ func(_ *state.Keyspace, n int) (more bool) = (*state.Keyspace).Housekeep
var _ func(_ *state.Keyspace, from *state.Keyspace) = (*state.Keyspace).Inherit
var _ func(_ *state.Keyspace) int = (*state.Keyspace).Len
var _ func(_ *state.Keyspace, n int) int = (*state.Keyspace).LenInSlot
var _ func(_ *state.Keyspace) int = (*state.Keyspace).LenWithDeadline
var _ func(_ *state.Keyspace) *state.Libraries = (*state.Keyspace).Libraries
var _ func(_ *state.Keyspace, e state.Entry) (l state.List) = (*state.Keyspace).List
var _ func(_ *state.Keyspace, key []byte) (state.Entry, bool) = (*state.Keyspace).Lookup
var _ func(_ *state.Keyspace, h uint64, key []byte) (state.Entry, bool) = (*state.Keyspace).LookupHash
var _ func(_ *state.Keyspace) *slot.Marker = (*state.Keyspace).Marker
var _ func(_ *state.Keyspace) arena.Stats = (*state.Keyspace).Memory
var _ func(_ *state.Keyspace) (ms int64, ok bool) = (*state.Keyspace).NextDeadline
var _ func(_ *state.Keyspace) state.Pin = (*state.Keyspace).Pin
var _ func(_ *state.Keyspace, key []byte) state.Pin = (*state.Keyspace).PinKey
var _ func(_ *state.Keyspace, p state.Place) state.Place = (*state.Keyspace).PrefetchBelow
var _ func(_ *state.Keyspace, h uint64, element []byte) (p state.Place) = (*state.Keyspace).PrefetchBranch
var _ func(_ *state.Keyspace, p state.Place) = (*state.Keyspace).PrefetchElement
var _ func(_ *state.Keyspace, wanted []state.Wanted) = (*state.Keyspace).PrefetchElements
var _ func(_ *state.Keyspace, h uint64) = (*state.Keyspace).PrefetchIndex
var _ func(_ *state.Keyspace, hashes []uint64) = (*state.Keyspace).PrefetchIndexes
var _ func(_ *state.Keyspace, h uint64, element []byte) state.Place = (*state.Keyspace).PrefetchLeaf
var _ func(_ *state.Keyspace, h uint64) = (*state.Keyspace).PrefetchRecord
var _ func(_ *state.Keyspace, hashes []uint64) = (*state.Keyspace).PrefetchRecords
var _ func(_ *state.Keyspace, p state.ScorePlace) = (*state.Keyspace).PrefetchScoreLeaf
var _ func(_ *state.Keyspace, p state.Place, newScore []byte) (places [2]state.ScorePlace) = (*state.Keyspace).PrefetchScores
var _ func(_ *state.Keyspace, s state.Span) = (*state.Keyspace).Presort
var _ func(_ *state.Keyspace, rnd uint64) (state.Entry, bool) = (*state.Keyspace).Random
var _ func(_ *state.Keyspace, rnd uint64) (state.Entry, bool) = (*state.Keyspace).RandomVolatile
var _ func(_ *state.Keyspace, e state.Entry, emit func(effect.Effect)) = (*state.Keyspace).Rebuild
var _ func(_ *state.Keyspace, n int, nowMS int64) (moved int, more bool) = (*state.Keyspace).Reclaim
var _ func(_ *state.Keyspace) = (*state.Keyspace).Release
var _ func(_ *state.Keyspace, n *state.Need) error = (*state.Keyspace).Reserve
var _ func(_ *state.Keyspace, dst []state.Entry, n int, rnd uint64) []state.Entry = (*state.Keyspace).Sample
var _ func(_ *state.Keyspace, cursor uint64, count int, f func(state.Entry)) (next uint64) = (*state.Keyspace).Scan
var _ func(_ *state.Keyspace, e state.Entry) (s state.Set) = (*state.Keyspace).Set
var _ func(_ *state.Keyspace, e state.Entry, seconds uint32, freq uint8) = (*state.Keyspace).SetAccess
var _ func(_ *state.Keyspace, seconds uint32) = (*state.Keyspace).SetAccessClock
var _ func(_ *state.Keyspace, ms int64) = (*state.Keyspace).SetClock
var _ func(_ *state.Keyspace, e state.Entry, hint byte) = (*state.Keyspace).SetHint
var _ func(_ *state.Keyspace, on bool, factor int, decay int) = (*state.Keyspace).SetLFU
var _ func(_ *state.Keyspace) (keys int, withDeadline int) = (*state.Keyspace).Shown
var _ func(_ *state.Keyspace, e state.Entry) int = (*state.Keyspace).Size
var _ func(_ *state.Keyspace) (e state.Entry, ok bool) = (*state.Keyspace).Soonest
var _ func(_ *state.Keyspace) *state.Stage = (*state.Keyspace).Stage
var _ func(_ *state.Keyspace, prefix []byte, now int64) state.PrefixStats = (*state.Keyspace).Stats
var _ func(_ *state.Keyspace, e state.Entry) state.Stream = (*state.Keyspace).Stream
var _ func(_ *state.Keyspace, e state.Entry, seconds uint32) = (*state.Keyspace).Touch
var _ func(_ *state.Keyspace) int = (*state.Keyspace).Trash
var _ func(_ *state.Keyspace, e state.Entry) int64 = (*state.Keyspace).UsedBy
var _ func(_ *state.Keyspace) int64 = (*state.Keyspace).UsedBytes
var _ func(_ *state.Keyspace) *state.View = (*state.Keyspace).View
var _ func(_ *state.Keyspace, e state.Entry) (z state.ZSet) = (*state.Keyspace).ZSet

type _ = state.Libraries

var _ func(_ *state.Libraries) []state.Library = (*state.Libraries).List
var _ func(_ *state.Libraries, f func(*effect.Effect) bool) bool = (*state.Libraries).RebuildLibraries

type _ = state.Library

var _ *string = &new(state.Library).Name
var _ *string = &new(state.Library).Code
var _ map[state.Library]int
var _ func(code []byte) (name string, ok bool) = state.LibraryName

type _ = state.Limits

var _ *int = &new(state.Limits).HashEntries
var _ *int = &new(state.Limits).HashValue
var _ *int = &new(state.Limits).IntsetEntries
var _ *int = &new(state.Limits).SetEntries
var _ *int = &new(state.Limits).SetValue
var _ *int = &new(state.Limits).ZSetEntries
var _ *int = &new(state.Limits).ZSetValue
var _ *int = &new(state.Limits).ListSize
var _ *int = &new(state.Limits).StreamEntries
var _ *int = &new(state.Limits).StreamBytes
var _ *int = &new(state.Limits).SparseBytes
var _ *int = &new(state.Limits).ProducerSeconds
var _ *int = &new(state.Limits).ProducerIDs
var _ *bool = &new(state.Limits).PlainDump
var _ *bool = &new(state.Limits).ValkeyDump
var _ map[state.Limits]int

type _ = state.List

var _ func(_ *state.List, start int64, stop int64) (from int, n int) = (*state.List).Bounds
var _ func(_ *state.List, x []byte) int = (*state.List).Find
var _ func(_ *state.List, i int) (e []byte) = (*state.List).Index
var _ func(_ *state.List) int = (*state.List).Len
var _ func(_ *state.List, from int, n int, backwards bool, f func(e []byte) bool) = (*state.List).Range
var _ number = state.MaxBits
var _ = map[bool]int{false: 0, state.MaxBits == 4294967296: 1}
var _ number = state.MaxProducerIDs
var _ = map[bool]int{false: 0, state.MaxProducerIDs == 10000: 1}
var _ number = state.MaxProducerSeconds
var _ = map[bool]int{false: 0, state.MaxProducerSeconds == 86400: 1}
var _ *state.StreamID = &state.MaxStreamID
var _ number = state.MaxValue
var _ = map[bool]int{false: 0, state.MaxValue == 536870912: 1}

type _ = state.Nack

var _ *state.StreamID = &new(state.Nack).ID
var _ *int64 = &new(state.Nack).Time
var _ *int64 = &new(state.Nack).Count
var _ *[]byte = &new(state.Nack).Consumer

type _ = state.Need

var _ *int = &new(state.Need).Bytes
var _ map[state.Need]int
var _ func(_ *state.Need, ks *state.Keyspace, e *effect.Effect) = (*state.Need).Add
var _ func(seed uint64) *state.Keyspace = state.New
var _ func() state.HLL = state.NewHLL
var _ func(seed uint64) (*state.Keyspace, error) = state.NewSmall
var _ int64 = state.NoDeadline
var _ = map[bool]int{false: 0, state.NoDeadline == 0: 1}
var _ func(b []byte) (t state.BitType, ok bool) = state.ParseBitType
var _ func(b []byte) (h state.HLL, ok bool) = state.ParseHLL
var _ func(b []byte) (n uint64, ok bool) = state.ParseUint64

type _ = state.Pin

var _ map[state.Pin]int
var _ func(_ *state.Pin) = (*state.Pin).Close
var _ func(_ *state.Pin, e state.Entry, f func(*effect.Effect)) = (*state.Pin).Rebuild

type _ = state.Place

var _ map[state.Place]int

type _ = state.PrefixStats

var _ *int = &new(state.PrefixStats).Keys
var _ *int = &new(state.PrefixStats).WithDeadline
var _ map[state.PrefixStats]int
var _ func(emit func(*effect.Effect)) func(state.Entry) = state.Rebuilder
var _ = ([16384]byte)(*new(state.Registers))
var _ map[state.Registers]int
var _ func(_ *state.Registers) uint64 = (*state.Registers).Count
var _ func(_ *state.Registers, dst []byte, old state.HLL) (changed bool) = (*state.Registers).Dense
var _ func(_ *state.Registers, h state.HLL) bool = (*state.Registers).Merge

type _ = state.ScorePlace

var _ map[state.ScorePlace]int

type _ = state.Set

var _ func(_ *state.Set, rank int, dst []byte) []byte = (*state.Set).At
var _ func(_ *state.Set, f func(member []byte) bool) bool = (*state.Set).Each
var _ func(_ *state.Set) state.SetFinder = (*state.Set).Finder
var _ func(_ *state.Set, m []byte) bool = (*state.Set).Has
var _ func(_ *state.Set, m []byte, p *state.Place) bool = (*state.Set).HasAt
var _ func(_ *state.Set) int = (*state.Set).Len
var _ func(_ *state.Set, cursor uint64, count int, f func(member []byte)) (next uint64) = (*state.Set).Scan
var _ func(b *[9]byte, t state.BitType, at int64, value int64) = state.SetBitField

type _ = state.SetFinder

var _ func(_ *state.SetFinder, m []byte) bool = (*state.SetFinder).Has

type _ = state.Span

var _ *string = &new(state.Span).From
var _ *string = &new(state.Span).To
var _ *bool = &new(state.Span).Reverse
var _ map[state.Span]int
var _ func(line string) (list []string, ok bool) = state.SplitWords

type _ = state.Stage

var _ func(_ *state.Stage) *state.Keyspace = (*state.Stage).Building
var _ func(_ *state.Stage) = (*state.Stage).Close
var _ func(_ *state.Stage, v state.Staged) = (*state.Stage).Drop
var _ func(_ *state.Stage, e *effect.Effect) error = (*state.Stage).Fold
var _ func(_ *state.Stage, n int) (more bool) = (*state.Stage).Housekeep
var _ func(_ *state.Stage) *state.Keyspace = (*state.Stage).Keyspace
var _ func(_ *state.Stage, v state.Staged) = (*state.Stage).Publish
var _ func(_ *state.Stage, key []byte) state.Staged = (*state.Stage).Take
var _ func(_ *state.Stage) bool = (*state.Stage).Usable
var _ func(_ *state.Stage) int64 = (*state.Stage).UsedBytes

type _ = state.Staged

var _ map[state.Staged]int

type _ = state.Stream

var _ func(_ *state.Stream) int64 = (*state.Stream).Added
var _ func(_ *state.Stream) int = (*state.Stream).Chunks
var _ func(_ *state.Stream) = (*state.Stream).CountRepeated
var _ func(_ *state.Stream, f func(id state.StreamID, fields [][]byte) bool) bool = (*state.Stream).EachEntry
var _ func(_ *state.Stream, f func(state.Group) bool) bool = (*state.Stream).EachGroup
var _ func(_ *state.Stream, f func(producer []byte, id []byte, entry state.StreamID) bool) bool = (*state.Stream).EachRecorded
var _ func(_ *state.Stream) state.StreamID = (*state.Stream).FirstID
var _ func(_ *state.Stream, name []byte) (state.Group, bool) = (*state.Stream).Group
var _ func(_ *state.Stream, id state.StreamID) (ok bool) = (*state.Stream).Has
var _ func(_ *state.Stream) state.StreamID = (*state.Stream).LastID
var _ func(_ *state.Stream) int = (*state.Stream).Len
var _ func(_ *state.Stream) state.StreamID = (*state.Stream).MaxDeletedID
var _ func(_ *state.Stream) int = (*state.Stream).NumGroups
var _ func(_ *state.Stream) (added int64, repeated int64) = (*state.Stream).ProducerCounts
var _ func(_ *state.Stream) (seconds int64, ids int64) = (*state.Stream).ProducerLimits
var _ func(_ *state.Stream, producer []byte, id []byte) (entry state.StreamID, ok bool) = (*state.Stream).Recorded
var _ func(_ *state.Stream) (id state.StreamID) = (*state.Stream).TopID
var _ func(_ *state.Stream, t state.StreamTrim, extra state.StreamID) (cut state.StreamID, removed int) = (*state.Stream).Trim

type _ = state.StreamID

var _ *uint64 = &new(state.StreamID).Ms
var _ *uint64 = &new(state.StreamID).Seq
var _ map[state.StreamID]int
var _ func(_ state.StreamID, dst []byte) []byte = (state.StreamID).Append
var _ func(_ state.StreamID) bool = (state.StreamID).IsZero
var _ func(_ state.StreamID, y state.StreamID) bool = (state.StreamID).Less
var _ func(_ state.StreamID) (next state.StreamID, ok bool) = (state.StreamID).Next
var _ func(_ state.StreamID) (prev state.StreamID, ok bool) = (state.StreamID).Prev

type _ = state.StreamIter

var _ func(_ *state.StreamIter) (name []byte, val []byte) = (*state.StreamIter).Field
var _ func(_ *state.StreamIter, s state.Stream, id state.StreamID) bool = (*state.StreamIter).Find
var _ func(_ *state.StreamIter) state.StreamID = (*state.StreamIter).ID
var _ func(_ *state.StreamIter) bool = (*state.StreamIter).Next
var _ func(_ *state.StreamIter) int = (*state.StreamIter).NumFields
var _ func(_ *state.StreamIter, s state.Stream, from state.StreamID, to state.StreamID, rev bool) = (*state.StreamIter).Seek

type _ = state.StreamTrim

var _ *bool = &new(state.StreamTrim).ByID
var _ *state.StreamID = &new(state.StreamTrim).MinID
var _ *int = &new(state.StreamTrim).MaxLen
var _ *bool = &new(state.StreamTrim).Approx
var _ *int = &new(state.StreamTrim).Node
var _ *int = &new(state.StreamTrim).Limit
var _ map[state.StreamTrim]int
var _ = (uint8)(*new(state.Type))
var _ map[state.Type]int
var _ func(_ state.Type) string = (state.Type).String
var _ state.Type = state.TypeHash
var _ = map[bool]int{false: 0, state.TypeHash == 5: 1}
var _ state.Type = state.TypeList
var _ = map[bool]int{false: 0, state.TypeList == 2: 1}
var _ state.Type = state.TypeNone
var _ = map[bool]int{false: 0, state.TypeNone == 0: 1}
var _ state.Type = state.TypeSet
var _ = map[bool]int{false: 0, state.TypeSet == 3: 1}
var _ state.Type = state.TypeStream
var _ = map[bool]int{false: 0, state.TypeStream == 6: 1}
var _ state.Type = state.TypeString
var _ = map[bool]int{false: 0, state.TypeString == 1: 1}
var _ state.Type = state.TypeZSet
var _ = map[bool]int{false: 0, state.TypeZSet == 4: 1}
var _ func(sets []*state.Set, f func(member []byte) bool) bool = state.Union

type _ = state.View

var _ func(_ *state.View, f func(state.Entry) bool) = (*state.View).Ascend
var _ func(_ *state.View, start []byte, f func(key []byte, value []byte, deadline int64) bool) = (*state.View).AscendFrom
var _ func(_ *state.View, prefix []byte, f func(key []byte, value []byte, deadline int64) bool) = (*state.View).AscendPrefix
var _ func(_ *state.View) error = (*state.View).Check
var _ func(_ *state.View) = (*state.View).Close
var _ func(_ *state.View) bool = (*state.View).Dated
var _ func(_ *state.View, prefix []byte, now int64) (keys int, digest uint64) = (*state.View).Digest
var _ func(_ *state.View, keep func(key []byte) bool) (keys int, digest uint64) = (*state.View).DigestWhere
var _ func(_ *state.View) = (*state.View).DropValues
var _ func(_ *state.View, key []byte) bool = (*state.View).Hides
var _ func(_ *state.View, s state.Span) state.Iterator = (*state.View).Iterate
var _ func(_ *state.View, like *state.Keyspace, seed uint64) *state.ViewKeyspace = (*state.View).Keyspace
var _ func(_ *state.View) int = (*state.View).Len
var _ func(_ *state.View) *slot.Marker = (*state.View).Marker
var _ func(_ *state.View, f func(e *effect.Effect, last bool) bool) = (*state.View).Rebuild
var _ func(_ *state.View, start []byte, f func(e *effect.Effect, last bool) bool) = (*state.View).RebuildFrom
var _ func(_ *state.View, key []byte, f func(*effect.Effect)) = (*state.View).RebuildKey
var _ func(_ *state.View, f func(*effect.Effect) bool) bool = (*state.View).RebuildLibraries
var _ func(_ *state.View, start []byte, choose func(key []byte) (take bool, more bool), f func(e *effect.Effect, last bool) bool) = (*state.View).RebuildWhere
var _ func(_ *state.View, prefix []byte, now int64) state.PrefixStats = (*state.View).Stats

type _ = state.ViewKeyspace

var _ *state.Keyspace = &new(state.ViewKeyspace).Keyspace
var _ func(_ *state.ViewKeyspace, start []byte, f func(state.Entry) bool) = (*state.ViewKeyspace).AscendFrom
var _ func(_ *state.ViewKeyspace, prefix []byte, f func(state.Entry) bool) = (*state.ViewKeyspace).AscendPrefix
var _ func(_ *state.ViewKeyspace) = (*state.ViewKeyspace).BeginBulk
var _ func(_ *state.ViewKeyspace) error = (*state.ViewKeyspace).Check
var _ func(_ *state.ViewKeyspace) = (*state.ViewKeyspace).Close
var _ func(_ *state.ViewKeyspace) bool = (*state.ViewKeyspace).Compacting
var _ func(_ *state.ViewKeyspace) = (*state.ViewKeyspace).CountSlots
var _ func(_ *state.ViewKeyspace, prefix []byte, now int64) (keys int, digest uint64) = (*state.ViewKeyspace).Digest
var _ func(_ *state.ViewKeyspace, nowMS int64, limit int, f func(key []byte)) = (*state.ViewKeyspace).Due
var _ func(_ *state.ViewKeyspace, nowMS int64, limit int, f func(key []byte, names [][]byte)) = (*state.ViewKeyspace).DueFields
var _ func(_ *state.ViewKeyspace, s *state.Stream, g *state.Group, f func(state.Nack) bool) = (*state.ViewKeyspace).EachIdle
var _ func(_ *state.ViewKeyspace, e state.Entry) string = (*state.ViewKeyspace).Encoding
var _ func(_ *state.ViewKeyspace) = (*state.ViewKeyspace).EndBulk
var _ func(_ *state.ViewKeyspace, keys [][]byte) *state.Excerpt = (*state.ViewKeyspace).Excerpt
var _ func(_ *state.ViewKeyspace, e state.Entry) (h state.Fields) = (*state.ViewKeyspace).Fields
var _ func(_ *state.ViewKeyspace, e *effect.Effect) (state.Change, error) = (*state.ViewKeyspace).Fold
var _ func(_ *state.ViewKeyspace, e state.Entry, seconds uint32) uint8 = (*state.ViewKeyspace).Freq
var _ func(_ *state.ViewKeyspace, key []byte) uint64 = (*state.ViewKeyspace).Hash
var _ func(_ *state.ViewKeyspace) int = (*state.ViewKeyspace).Hidden
var _ func(_ *state.ViewKeyspace, key []byte) bool = (*state.ViewKeyspace).Hides
var _ func(_ *state.ViewKeyspace, e state.Entry) byte = (*state.ViewKeyspace).Hint
var _ func(_ *state.ViewKeyspace) state.Hold = (*state.ViewKeyspace).Hold
var _ func(_ *state.ViewKeyspace, n int) (more bool) = (*state.ViewKeyspace).Housekeep
var _ func(_ *state.ViewKeyspace, key []byte, live *state.Keyspace) = (*state.ViewKeyspace).Include
var _ func(_ *state.ViewKeyspace, from *state.Keyspace) = (*state.ViewKeyspace).Inherit
var _ func(_ *state.ViewKeyspace) int = (*state.ViewKeyspace).Len
var _ func(_ *state.ViewKeyspace, n int) int = (*state.ViewKeyspace).LenInSlot
var _ func(_ *state.ViewKeyspace) int = (*state.ViewKeyspace).LenWithDeadline
var _ func(_ *state.ViewKeyspace) *state.Libraries = (*state.ViewKeyspace).Libraries
var _ func(_ *state.ViewKeyspace, e state.Entry) (l state.List) = (*state.ViewKeyspace).List
var _ func(_ *state.ViewKeyspace, key []byte) (state.Entry, bool) = (*state.ViewKeyspace).Lookup
var _ func(_ *state.ViewKeyspace, h uint64, key []byte) (state.Entry, bool) = (*state.ViewKeyspace).LookupHash
var _ func(_ *state.ViewKeyspace) *slot.Marker = (*state.ViewKeyspace).Marker
var _ func(_ *state.ViewKeyspace) arena.Stats = (*state.ViewKeyspace).Memory
var _ func(_ *state.ViewKeyspace) (ms int64, ok bool) = (*state.ViewKeyspace).NextDeadline
var _ func(_ *state.ViewKeyspace) state.Pin = (*state.ViewKeyspace).Pin
var _ func(_ *state.ViewKeyspace, key []byte) state.Pin = (*state.ViewKeyspace).PinKey
var _ func(_ *state.ViewKeyspace, p state.Place) state.Place = (*state.ViewKeyspace).PrefetchBelow
var _ func(_ *state.ViewKeyspace, h uint64, element []byte) (p state.Place) = (*state.ViewKeyspace).PrefetchBranch
var _ func(_ *state.ViewKeyspace, p state.Place) = (*state.ViewKeyspace).PrefetchElement
var _ func(_ *state.ViewKeyspace, wanted []state.Wanted) = (*state.ViewKeyspace).PrefetchElements
var _ func(_ *state.ViewKeyspace, h uint64) = (*state.ViewKeyspace).PrefetchIndex
var _ func(_ *state.ViewKeyspace, hashes []uint64) = (*state.ViewKeyspace).PrefetchIndexes
var _ func(_ *state.ViewKeyspace, h uint64, element []byte) state.Place = (*state.ViewKeyspace).PrefetchLeaf
var _ func(_ *state.ViewKeyspace, h uint64) = (*state.ViewKeyspace).PrefetchRecord
var _ func(_ *state.ViewKeyspace, hashes []uint64) = (*state.ViewKeyspace).PrefetchRecords
var _ func(_ *state.ViewKeyspace, p state.ScorePlace) = (*state.ViewKeyspace).PrefetchScoreLeaf
var _ func(_ *state.ViewKeyspace, p state.Place, newScore []byte) (places [2]state.ScorePlace) = (*state.ViewKeyspace).PrefetchScores
var _ func(_ *state.ViewKeyspace, s state.Span) = (*state.ViewKeyspace).Presort
var _ func(_ *state.ViewKeyspace, rnd uint64) (state.Entry, bool) = (*state.ViewKeyspace).Random
var _ func(_ *state.ViewKeyspace, rnd uint64) (state.Entry, bool) = (*state.ViewKeyspace).RandomVolatile
var _ func(_ *state.ViewKeyspace, e state.Entry, emit func(effect.Effect)) = (*state.ViewKeyspace).Rebuild
var _ func(_ *state.ViewKeyspace, n int, nowMS int64) (moved int, more bool) = (*state.ViewKeyspace).Reclaim
var _ func(_ *state.ViewKeyspace) = (*state.ViewKeyspace).Release
var _ func(_ *state.ViewKeyspace, n *state.Need) error = (*state.ViewKeyspace).Reserve
var _ func(_ *state.ViewKeyspace, dst []state.Entry, n int, rnd uint64) []state.Entry = (*state.ViewKeyspace).Sample
var _ func(_ *state.ViewKeyspace, cursor uint64, count int, f func(state.Entry)) (next uint64) = (*state.ViewKeyspace).Scan
var _ func(_ *state.ViewKeyspace, e state.Entry) (s state.Set) = (*state.ViewKeyspace).Set
var _ func(_ *state.ViewKeyspace, e state.Entry, seconds uint32, freq uint8) = (*state.ViewKeyspace).SetAccess
var _ func(_ *state.ViewKeyspace, seconds uint32) = (*state.ViewKeyspace).SetAccessClock
var _ func(_ *state.ViewKeyspace, ms int64) = (*state.ViewKeyspace).SetClock
var _ func(_ *state.ViewKeyspace, e state.Entry, hint byte) = (*state.ViewKeyspace).SetHint
var _ func(_ *state.ViewKeyspace, on bool, factor int, decay int) = (*state.ViewKeyspace).SetLFU
var _ func(_ *state.ViewKeyspace) (keys int, withDeadline int) = (*state.ViewKeyspace).Shown
var _ func(_ *state.ViewKeyspace, e state.Entry) int = (*state.ViewKeyspace).Size
var _ func(_ *state.ViewKeyspace) (e state.Entry, ok bool) = (*state.ViewKeyspace).Soonest
var _ func(_ *state.ViewKeyspace) *state.Stage = (*state.ViewKeyspace).Stage
var _ func(_ *state.ViewKeyspace, prefix []byte, now int64) state.PrefixStats = (*state.ViewKeyspace).Stats
var _ func(_ *state.ViewKeyspace, e state.Entry) state.Stream = (*state.ViewKeyspace).Stream
var _ func(_ *state.ViewKeyspace, e state.Entry, seconds uint32) = (*state.ViewKeyspace).Touch
var _ func(_ *state.ViewKeyspace) int = (*state.ViewKeyspace).Trash
var _ func(_ *state.ViewKeyspace, e state.Entry) int64 = (*state.ViewKeyspace).UsedBy
var _ func(_ *state.ViewKeyspace) int64 = (*state.ViewKeyspace).UsedBytes
var _ func(_ *state.ViewKeyspace) *state.View = (*state.ViewKeyspace).View
var _ func(_ *state.ViewKeyspace, e state.Entry) (z state.ZSet) = (*state.ViewKeyspace).ZSet

type _ = state.Wanted

var _ *uint64 = &new(state.Wanted).Hash
var _ *[]byte = &new(state.Wanted).Name
var _ *state.Place = &new(state.Wanted).Place

type _ = state.ZCursor

var _ map[state.ZCursor]int
var _ func(_ *state.ZCursor) (score float64, m []byte, ok bool) = (*state.ZCursor).Next
var _ func(_ *state.ZCursor) (score float64, m []byte, ok bool) = (*state.ZCursor).Prev

type _ = state.ZSet

var _ func(_ *state.ZSet, rank int) (c state.ZCursor) = (*state.ZSet).At
var _ func(_ *state.ZSet, f func(m []byte, score float64) bool) = (*state.ZSet).EachByHash
var _ func(_ *state.ZSet, other *state.ZSet, f func(m []byte, score float64) bool) = (*state.ZSet).EachMaybeIn
var _ func(_ *state.ZSet) state.ZSetFinder = (*state.ZSet).Finder
var _ func(_ *state.ZSet) int = (*state.ZSet).Len
var _ func(_ *state.ZSet, m []byte) (rank int, score float64, ok bool) = (*state.ZSet).Rank
var _ func(_ *state.ZSet, m []byte, above bool) (rank int) = (*state.ZSet).RankOfMember
var _ func(_ *state.ZSet, score float64, above bool) (rank int) = (*state.ZSet).RankOfScore
var _ func(_ *state.ZSet, cursor uint64, count int, f func(score float64, m []byte)) (next uint64) = (*state.ZSet).Scan
var _ func(_ *state.ZSet, m []byte) (score float64, ok bool) = (*state.ZSet).Score

type _ = state.ZSetFinder

var _ func(_ *state.ZSetFinder, m []byte) (score float64, ok bool) = (*state.ZSetFinder).Score

type _ = arena.Stats

var _ *int64 = &new(arena.Stats).Allocated
var _ *int64 = &new(arena.Stats).Deferred
var _ *int64 = &new(arena.Stats).Mapped
var _ *int64 = &new(arena.Stats).Spans
var _ *int64 = &new(arena.Stats).Blocks
var _ map[arena.Stats]int

type _ = slot.Arrival

var _ *uint64 = &new(slot.Arrival).Move
var _ *slot.Set = &new(slot.Arrival).Slots
var _ *string = &new(slot.Arrival).From
var _ *string = &new(slot.Arrival).FromID
var _ *int64 = &new(slot.Arrival).TimeMS
var _ map[slot.Arrival]int
var _ = (string)(*new(slot.Event))
var _ map[slot.Event]int

type _ = slot.Marker

var _ *slot.Event = &new(slot.Marker).Event
var _ *uint64 = &new(slot.Marker).Move
var _ *slot.Set = &new(slot.Marker).Slots
var _ *string = &new(slot.Marker).Other
var _ *string = &new(slot.Marker).OtherID
var _ *int64 = &new(slot.Marker).TimeMS
var _ *[]string = &new(slot.Marker).Cursors
var _ *string = &new(slot.Marker).Cluster
var _ *string = &new(slot.Marker).Group
var _ *slot.Set = &new(slot.Marker).Owned
var _ *string = &new(slot.Marker).GroupID
var _ *[]slot.Arrival = &new(slot.Marker).Arrivals
var _ func(_ *slot.Marker, slot int) int64 = (*slot.Marker).ArrivedMS
var _ func(_ *slot.Marker) slot.Set = (*slot.Marker).Complete
var _ func(_ *slot.Marker) []byte = (*slot.Marker).Encode
var _ func(_ *slot.Marker) bool = (*slot.Marker).HasAllArrivals
var _ func(_ *slot.Marker) bool = (*slot.Marker).HasIDs
var _ func(_ *slot.Marker, slot int) bool = (*slot.Marker).Holds
var _ func(_ *slot.Marker, timeMS int64, groupID string) *slot.Marker = (*slot.Marker).Logged
var _ func(_ *slot.Marker) bool = (*slot.Marker).Moving
var _ func(_ *slot.Marker, event slot.Event, move uint64, slots slot.Set, other string, timeMS int64) *slot.Marker = (*slot.Marker).Next

type _ = slot.Set

var _ map[slot.Set]int
var _ func(_ *slot.Set, slot int) = (*slot.Set).Add
var _ func(_ *slot.Set, r slot.Range) = (*slot.Set).AddRange
var _ func(_ slot.Set) bool = (slot.Set).Empty
var _ func(_ *slot.Set, slot int) bool = (*slot.Set).Has
var _ func(_ *slot.Set, key []byte) bool = (*slot.Set).HasKey
var _ func(_ slot.Set, other slot.Set) slot.Set = (slot.Set).Intersect
var _ func(_ slot.Set) (n int) = (slot.Set).Len
var _ func(_ slot.Set) ([]byte, error) = (slot.Set).MarshalText
var _ func(_ *slot.Set, other *slot.Set) bool = (*slot.Set).Overlaps
var _ func(_ slot.Set) (ranges []slot.Range) = (slot.Set).Ranges
var _ func(_ slot.Set) iter.Seq[int] = (slot.Set).Slots
var _ func(_ slot.Set) string = (slot.Set).String
var _ func(_ slot.Set, other slot.Set) slot.Set = (slot.Set).Union
var _ func(_ *slot.Set, text []byte) (err error) = (*slot.Set).UnmarshalText
var _ func(_ slot.Set, other slot.Set) slot.Set = (slot.Set).Without

var _ func(_ vfs.FS, name string) (vfs.File, error) = (vfs.FS).Create
var _ func(_ vfs.FS, name string) (io.Closer, error) = (vfs.FS).Lock
var _ func(_ vfs.FS, name string) error = (vfs.FS).MkdirAll
var _ func(_ vfs.FS, name string) (vfs.File, error) = (vfs.FS).Open
var _ func(_ vfs.FS, name string) (vfs.File, error) = (vfs.FS).OpenReadWrite
var _ func(_ vfs.FS, name string) ([]string, error) = (vfs.FS).ReadDir
var _ func(_ vfs.FS, name string) error = (vfs.FS).Remove
var _ func(_ vfs.FS, name string) error = (vfs.FS).RemoveAll
var _ func(_ vfs.FS, oldname string, newname string) error = (vfs.FS).Rename
var _ func(_ vfs.FS, name string) (fs.FileInfo, error) = (vfs.FS).Stat
var _ func(_ vfs.FS, name string) error = (vfs.FS).SyncDir
var _ vfs.FS = (interface {
	Create(name string) (vfs.File, error)
	Lock(name string) (io.Closer, error)
	MkdirAll(name string) error
	Open(name string) (vfs.File, error)
	OpenReadWrite(name string) (vfs.File, error)
	ReadDir(name string) ([]string, error)
	Remove(name string) error
	RemoveAll(name string) error
	Rename(oldname string, newname string) error
	Stat(name string) (fs.FileInfo, error)
	SyncDir(name string) error
})(nil)
var _ func(_ vfs.File) error = (vfs.File).Close
var _ func(_ vfs.File, off int64, n int64) error = (vfs.File).Preallocate
var _ func(_ vfs.File, p []byte, off int64) (n int, err error) = (vfs.File).ReadAt
var _ func(_ vfs.File) (int64, error) = (vfs.File).Size
var _ func(_ vfs.File) error = (vfs.File).Sync
var _ func(_ vfs.File, size int64) error = (vfs.File).Truncate
var _ func(_ vfs.File, p []byte, off int64) (n int, err error) = (vfs.File).WriteAt
var _ func(_ vfs.File, off int64, n int64) = (vfs.File).WriteBack
var _ vfs.File = (interface {
	Preallocate(off int64, n int64) error
	Size() (int64, error)
	Sync() error
	Truncate(size int64) error
	WriteBack(off int64, n int64)
	io.ReaderAt
	io.WriterAt
	io.Closer
})(nil)
