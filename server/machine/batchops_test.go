package machine

import "testing"

func TestBatchOfShortOps(t *testing.T) {
	const ops = 3*batchOps + 1
	op := on(Append, "k", "v")
	var payload []byte
	for range ops {
		payload = AppendOp(payload, &op)
	}
	var b Batch
	for decoded := 0; decoded < ops; decoded += b.Len() {
		b.Reset()
		var err error
		payload, err = b.Decode(payload, 1)
		if want := min(ops-decoded, batchOps); err != nil || b.Len() != want {
			t.Fatalf("after %d ops: a batch of %d, want %d; %v", decoded, b.Len(), want, err)
		}
	}
	if len(payload) > 0 {
		t.Errorf("%d bytes are left", len(payload))
	}
}
