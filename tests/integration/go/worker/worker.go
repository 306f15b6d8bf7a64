// Package worker has the common parts of the programs beside it: `PROGRAM ADDR STREAM publish
// TEXT…` adds jobs, and `PROGRAM ADDR STREAM work|refuse|crash|slow [IDLE_MS]` does them. None of
// these programs retries anything.
package worker

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"log"
	"os"
	"strconv"
	"time"
)

// Queue is a stream as a framework uses it.
type Queue interface {
	Publish(ctx context.Context, stream string, texts []string) error
	// Work calls do for each job, until that is no longer possible. It takes over jobs that other
	// workers have held for at least the duration idle. An idle of 0 means the framework's own
	// default.
	Work(ctx context.Context, stream string, idle time.Duration, do func(text string) error) error
}

// roles has the handler of each kind of worker.
var roles = map[string]func(text string) error{
	"work": done,
	"refuse": func(text string) error {
		if text == "bad" {
			return errors.New("refused")
		}
		return done(text)
	},
	"slow": func(text string) error {
		fmt.Println("begun", text)
		time.Sleep(time.Duration(crc32.ChecksumIEEE([]byte(text))%20) * time.Millisecond)
		return done(text)
	},
	"crash": func(string) error {
		os.Exit(1)
		return nil
	},
}

func done(text string) error {
	fmt.Println("done", text)
	return nil
}

// Main carries out the command line. open returns the queue at an address.
func Main(open func(addr string) Queue) {
	if err := run(context.Background(), open, os.Args[1:]); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, open func(addr string) Queue, args []string) error {
	if len(args) < 3 {
		return errors.New("usage: ADDR STREAM publish TEXT… | work|refuse|crash|slow [IDLE_MS]")
	}
	q, stream, role, rest := open(args[0]), args[1], args[2], args[3:]
	if role == "publish" {
		return q.Publish(ctx, stream, rest)
	}
	do, known := roles[role]
	if !known {
		return fmt.Errorf("unknown role %q", role)
	}
	idle := 0
	if len(rest) > 0 {
		var err error
		if idle, err = strconv.Atoi(rest[0]); err != nil {
			return err
		}
	}
	return q.Work(ctx, stream, time.Duration(idle)*time.Millisecond, do)
}
