package objects_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/streamd/streamd/aof/crashfs"
	"github.com/streamd/streamd/server/backup/objects"
	"github.com/streamd/streamd/tests/suite"
)

// TestMain hides the credentials and endpoints of the user who runs the tests.
func TestMain(m *testing.M) {
	suite.CleanEnvironment()
	_ = os.Unsetenv("HOME")
	os.Exit(m.Run())
}

func ok(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantIs(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("%v, want %v", err, want)
	}
}

// wantText also refuses an error that has a secret, or passes for a missing object.
func wantText(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hush") ||
		errors.Is(err, fs.ErrNotExist) {
		t.Errorf("%v, want %q", err, want)
	}
}

func open(t *testing.T, target string, o objects.Options) objects.Store {
	t.Helper()
	s, err := objects.Open(target, o)
	ok(t, err)
	t.Cleanup(s.Close)
	return s
}

func noise(size int) []byte {
	b := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(b)
	return b
}

func wantObject(t *testing.T, s objects.Store, name string, offset int, want []byte) {
	t.Helper()
	r, err := s.Open(t.Context(), name, int64(offset))
	ok(t, err)
	got, err := io.ReadAll(r)
	ok(t, errors.Join(err, r.Close()))
	if !bytes.Equal(got, want[offset:]) {
		t.Fatalf("%s from %d: %d bytes that differ from the %d written", name, offset, len(got), len(want))
	}
}

func wantList(t *testing.T, s objects.Store, prefix string, want ...string) {
	t.Helper()
	var got []string
	for info, err := range s.List(t.Context(), prefix) {
		ok(t, err)
		got = append(got, info.Name)
	}
	if !slices.Equal(got, want) {
		t.Fatalf("%q has %d names, want %d: %.500s", prefix, len(got), len(want), strings.Join(got, " "))
	}
}

// testContract checks an empty store.
func testContract(t *testing.T, s objects.Store, largeBytes int) {
	ctx := t.Context()
	wantList(t, s, "")
	_, err := s.Open(ctx, "a/1", 0)
	wantIs(t, err, fs.ErrNotExist)
	names := []string{"a/1", "a/2 +%é", "b/c/3"}
	for i, size := range []int{0, 100, largeBytes} {
		data := noise(size)
		ok(t, s.Put(ctx, names[i], data))
		wantIs(t, s.Put(ctx, names[i], []byte("other")), objects.ErrExists)
		for _, offset := range []int{0, size / 2, size} {
			wantObject(t, s, names[i], offset, data)
		}
	}
	w, err := s.Create(ctx, "a/unfinished")
	ok(t, err)
	_, err = w.Write(noise(100))
	ok(t, err)
	wantList(t, s, "", names...)
	w.Abort()
	wantText(t, w.Commit(), "aborted")
	wantList(t, s, "a/2", names[1])
	for after, want := range map[string][]string{"a/0": names, "a/1": names[1:], "a/z": names[2:], "b/c/0": names[2:], "b/z": nil} {
		var got []string
		for info, err := range s.ListAfter(ctx, "", after) {
			ok(t, err)
			got = append(got, info.Name)
		}
		if !slices.Equal(got, want) {
			t.Errorf("after %q: %q", after, got)
		}
	}
	ok(t, errors.Join(s.Delete(ctx, "a/1"), s.Delete(ctx, "a/1")))
	wantList(t, s, "a/", names[1])
	wantText(t, s.Put(ctx, "../x", nil), "not the name")

	ended, cancel := context.WithCancel(ctx)
	cancel()
	_, err = objects.Stat(ended, s, names[1])
	wantIs(t, err, context.Canceled)
}

func TestDirectory(t *testing.T) {
	for _, s := range []objects.Store{
		open(t, filepath.Join(t.TempDir(), "new"), objects.Options{}), objects.Dir(crashfs.New(), "/new"),
	} {
		testContract(t, s, 1000)
		var writers sync.WaitGroup
		var winners atomic.Int64
		for range 8 {
			writers.Go(func() {
				if s.Put(t.Context(), "contested", nil) == nil {
					winners.Add(1)
				}
			})
		}
		writers.Wait()
		if winners.Load() != 1 {
			t.Errorf("%s: %d writers succeeded", s, winners.Load())
		}
	}
}

func TestVanishedDirectoryIsNotMadeAgain(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "mount")
	s := open(t, dir, objects.Options{})
	ok(t, s.Put(t.Context(), "a", nil))
	ok(t, os.Rename(dir, dir+".away"))
	wantText(t, s.Put(t.Context(), "b", nil), "is gone")
	wantText(t, ask(t, s), "is gone")
	ok(t, os.Rename(dir+".away", dir))
	wantList(t, s, "", "a")
}

func testTidy(t *testing.T, s objects.Store, size int) {
	for _, idle := range []time.Duration{time.Hour, -time.Hour} {
		err := objects.Write(t.Context(), s, "a/"+idle.String(), func(w io.Writer) error {
			_, err := w.Write(noise(size))
			ok(t, errors.Join(err, s.Tidy(t.Context(), time.Now().Add(-idle))))
			return nil
		})
		if (err == nil) != (idle > 0) {
			t.Errorf("after tidying the writes that were idle for %v: %v", idle, err)
		}
	}
	wantList(t, s, "", "a/1h0m0s")
}

func TestTidyDirectory(t *testing.T) { testTidy(t, open(t, t.TempDir(), objects.Options{}), 1) }

func TestWrongTargets(t *testing.T) {
	for target, want := range map[string]string{
		"-": "a target is", "gs://bucket": "a target is", "s3:/bucket": "a target is",
		"s3://": "the bucket", "s3://host:9000/bucket": "is the endpoint",
		"s3://key:hush@bucket": "credentials", "s3://key:hush/hush@bucket": "credentials",
		"s3://bucket/a/../b": "the prefix", "s3://bucket/a?secret=hush": "the prefix",
	} {
		wantText(t, objects.CheckTarget(target), want)
	}
	wantText(t, objects.CheckEndpoint("https://key:hush@host"), "credentials")
	wantText(t, objects.CheckEndpoint("https://host/bucket"), "without a bucket")
}
