package etcd

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kevydb/kevy/internal/replgroup"
)

// txnFunc runs a transaction in etcd.
type txnFunc func(context.Context, *pb.TxnRequest) (*pb.TxnResponse, error)

// transact reads, swaps or deletes a key, or lists a prefix, as req says.
func transact(ctx context.Context, req request, txn txnFunc) (reply, error) {
	if req.Op == opList {
		return list(ctx, req, txn)
	}
	key := []byte(req.Key)
	get := ranges(&pb.RangeRequest{Key: key})
	t := &pb.TxnRequest{Success: get}
	if req.Op != opRead {
		write := &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: key, Value: req.Value}}}
		if req.Op == opDelete {
			write.Request = &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: &pb.DeleteRangeRequest{Key: key}}
		}
		unchanged := &pb.Compare{
			Key: key, Target: pb.Compare_MOD, Result: pb.Compare_EQUAL,
			TargetUnion: &pb.Compare_ModRevision{ModRevision: req.Revision},
		}
		t = &pb.TxnRequest{Compare: []*pb.Compare{unchanged}, Success: []*pb.RequestOp{write}, Failure: get}
	}

	resp, err := txn(ctx, t)
	if err != nil {
		return reply{}, err
	}
	rep := reply{Revision: resp.GetHeader().GetRevision()}
	if req.Op == opSwap && resp.GetSucceeded() {
		rep.Stored, rep.Swapped = replgroup.Stored{Value: req.Value, Revision: rep.Revision}, true
	}
	for _, r := range resp.GetResponses() {
		if found := r.GetResponseRange().GetKvs(); len(found) > 0 {
			rep.Stored = replgroup.Stored{Value: found[0].GetValue(), Revision: found[0].GetModRevision()}
		}
	}
	return rep, nil
}

// list returns the keys with a prefix. Only those that have changed after req.Revision have their
// values.
func list(ctx context.Context, req request, txn txnFunc) (reply, error) {
	from, to := []byte(req.Key), prefixEnd(req.Key)
	t := &pb.TxnRequest{Success: ranges(&pb.RangeRequest{Key: from, RangeEnd: to, MinModRevision: req.Revision + 1})}
	if req.Revision > 0 {
		older := &pb.RangeRequest{Key: from, RangeEnd: to, MaxModRevision: req.Revision, KeysOnly: true}
		t.Success = append(t.Success, ranges(older)...)
	}
	resp, err := txn(ctx, t)
	rep := reply{Revision: resp.GetHeader().GetRevision()}
	for _, r := range resp.GetResponses() {
		for _, kv := range r.GetResponseRange().GetKvs() {
			rep.Entries = append(rep.Entries, entryOf(kv, mvccpb.Event_PUT))
		}
	}
	return rep, err
}

func ranges(r *pb.RangeRequest) []*pb.RequestOp {
	return []*pb.RequestOp{{Request: &pb.RequestOp_RequestRange{RequestRange: r}}}
}

// prefixEnd returns the first key after those with a prefix.
func prefixEnd(prefix string) []byte { return []byte(clientv3.GetPrefixRangeEnd(prefix)) }

func entryOf(kv *mvccpb.KeyValue, what mvccpb.Event_EventType) entry {
	return entry{string(kv.GetKey()), kv.GetValue(), kv.GetModRevision(), what == mvccpb.Event_DELETE}
}
