package etcd

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/kevydb/kevy/internal/cluster"
)

// transact reads or swaps a key, as req says. txn runs a transaction in etcd.
func transact(
	ctx context.Context, req request, txn func(context.Context, *pb.TxnRequest) (*pb.TxnResponse, error),
) (reply, error) {
	key := []byte(req.Key)
	get := []*pb.RequestOp{{Request: &pb.RequestOp_RequestRange{RequestRange: &pb.RangeRequest{Key: key}}}}
	t := &pb.TxnRequest{Success: get}
	if req.Op == opSwap {
		put := &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: key, Value: req.Value}}
		unchanged := &pb.Compare{
			Key: key, Target: pb.Compare_MOD, Result: pb.Compare_EQUAL,
			TargetUnion: &pb.Compare_ModRevision{ModRevision: req.Revision},
		}
		t = &pb.TxnRequest{Compare: []*pb.Compare{unchanged}, Success: []*pb.RequestOp{{Request: put}}, Failure: get}
	}

	resp, err := txn(ctx, t)
	if err != nil {
		return reply{}, err
	}
	if req.Op == opSwap && resp.GetSucceeded() {
		return reply{Stored: cluster.Stored{Value: req.Value, Revision: resp.GetHeader().GetRevision()}, Swapped: true}, nil
	}
	for _, r := range resp.GetResponses() {
		if found := r.GetResponseRange().GetKvs(); len(found) > 0 {
			return reply{Stored: cluster.Stored{Value: found[0].GetValue(), Revision: found[0].GetModRevision()}}, nil
		}
	}
	return reply{}, nil
}
