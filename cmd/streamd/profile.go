package main

import (
	"fmt"
	"os"
	"runtime/pprof"

	"github.com/streamd/streamd/cmd/streamd/internal/cli"
)

// profile writes a CPU profile to path until stop is called; an empty path asks for none.
func profile(path string) (stop func(), err error) {
	if path == "" {
		return func() {}, nil
	}
	f, err := os.Create(path)
	if err != nil {
		return nil, cli.Usagef("--cpuprofile: %w", err)
	}
	if err := pprof.StartCPUProfile(f); err != nil {
		_ = f.Close()
		return nil, fmt.Errorf("--cpuprofile: %w", err)
	}
	return func() {
		pprof.StopCPUProfile()
		_ = f.Close()
	}, nil
}
