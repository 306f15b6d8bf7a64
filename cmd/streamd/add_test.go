package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/streamd/streamd/cmd/streamd/internal/connect"
	"github.com/streamd/streamd/cmd/streamd/internal/entryfile"
	"github.com/streamd/streamd/cmd/streamd/internal/shell"
	"github.com/streamd/streamd/server"
	"github.com/streamd/streamd/tests/inprocess"
)

func TestHugeEntriesKeepTheirPlace(t *testing.T) {
	at := connect.Address{Network: "unix", Addr: inprocess.Start(t, server.Options{}).Socket}
	client, err := connect.Open(t.Context(), connect.Options{Endpoint: connect.Endpoint{Address: at}})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	huge := strings.Repeat("x", 100_000)
	want := []string{"1", "2" + huge, "3" + huge, "4", "5", "6" + huge}
	s := shell.Stream{Client: client, Key: "s", Note: func(text string) { t.Error(text) }}
	added, err := s.Add(t.Context(), shell.AddOptions{
		Inputs: []shell.Input{shell.NewInput("pipe", strings.NewReader(strings.Join(want, "\n")))},
		File:   entryfile.Options{Field: "line", MemoryBytes: 1 << 20},
	})
	if err != nil || added != int64(len(want)) {
		t.Fatalf("added %d: %v", added, err)
	}
	if info, err := client.Scalars("XINFO", "STREAM", "s"); info["length"] != "6" || info["last-entry"] != "" {
		t.Errorf("%.20q, %v", info, err)
	}
	v, err := client.Once("XRANGE", "s", "-", "+")
	var got []string
	for _, entry := range v.Elems {
		got = append(got, string(entry.Elems[1].Elems[1].Text))
	}
	if !slices.Equal(got, want) {
		t.Errorf("%.10q, %v", got, err)
	}
}
