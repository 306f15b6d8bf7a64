package groups

import (
	"testing"

	"github.com/streamd/streamd/stream"
)

func TestReceiptsInAnImage(t *testing.T) {
	x, name, id, want := New(), []byte("g"), stream.ID{MS: 1}, Receipt{7, 9}
	g := x.Create(name, id, 1)
	g.Put(id, g.AddConsumer(name, 7), 7, 1)
	g.SetReceipt(id, want)
	image := x.Freeze()
	x.Get(name).Ack(id)
	if x.Get(name).Receipt(id) != (Receipt{}) || x.Encode(nil)[0] != 1 {
		t.Error("a receipt outlasts its delivery")
	}
	encoded := image.Encode(nil)
	if again, _, err := Decode(encoded); err != nil || again.Get(name).Receipt(id) != want {
		t.Fatalf("the image has lost its receipt: %v", err)
	}
	encoded[len(encoded)-5]++ // the ms of the id
	if _, _, err := Decode(encoded); err == nil {
		t.Error("a receipt without a delivery is accepted")
	}
}

func TestOldestReceiptIsAmongTheLowestIDs(t *testing.T) {
	g := New().Create([]byte("g"), stream.MaxID, -1)
	c := g.AddConsumer([]byte("c"), 1)
	for i := range int64(sampledReceipts + 1) {
		id := stream.ID{MS: uint64(i + 1)}
		g.Put(id, c, 9000, 1)
		g.SetReceipt(id, Receipt{7 + sampledReceipts - i, 1})
	}
	before := g.OldestReceiptMS()
	g.Ack(stream.ID{MS: 1})
	if after := g.OldestReceiptMS(); before != 8 || after != 7 {
		t.Errorf("got %d and then %d, want 8 and 7", before, after)
	}
}
