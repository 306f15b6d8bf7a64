package fetch

import (
	"context"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/resp"
)

// A snapshot that waits until others are copied is read all the same, else its node gives it up.
func TestBackupKeepsWhatWaits(t *testing.T) {
	here, there := net.Pipe()
	asked := make(chan string)
	go func() {
		var heard []string
		for requests := resp.NewReader(there); ; {
			v, err := requests.Read()
			if err != nil {
				asked <- strings.Join(heard, ", ")
				return
			}
			var words []string
			for _, word := range v.Elems {
				words = append(words, string(word.Text))
			}
			heard = append(heard, strings.Join(words, " "))
			_, _ = there.Write([]byte("$1\r\nS\r\n"))
		}
	}()
	at := connect.Endpoint{Transport: func(context.Context, string, string) (net.Conn, error) { return here, nil }}
	r := &remote{node: at.Conn(t.Context(), "node"), command: []string{"CLUSTER", "BACKUP"}, closed: make(chan struct{})}
	r.export.ID = "x"
	ticks := make(chan time.Time)
	r.keeping.Go(func() { r.keepAlive(ticks) })
	for range 3 { // the third is taken when the second was answered
		ticks <- time.Time{}
	}
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	read := "CLUSTER BACKUP READ x 0 1, "
	if heard := <-asked; heard != read+read+read+"CLUSTER BACKUP END x" {
		t.Errorf("heard %q", heard)
	}
}
