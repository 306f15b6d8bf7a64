package objects_test

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/streamd/streamd/server/backup/objects"
	"github.com/streamd/streamd/tests/s3test"
)

// onFirst applies a fault to the first request that matches.
func onFirst(matches func(*http.Request) bool, fault s3test.Fault) s3test.Fault {
	var done atomic.Bool
	return func(w http.ResponseWriter, r *http.Request, server http.Handler) {
		if matches(r) && !done.Swap(true) {
			fault(w, r, server)
		} else {
			server.ServeHTTP(w, r)
		}
	}
}

func conditional(r *http.Request) bool { return r.Header.Get("If-None-Match") == "*" }

// refusing refuses all requests that match.
func refusing(matches func(*http.Request) bool, status int, code string) s3test.Fault {
	return func(w http.ResponseWriter, r *http.Request, server http.Handler) {
		if matches(r) {
			_, _ = io.Copy(io.Discard, r.Body)
			s3test.Refuse(w, status, code)
		} else {
			server.ServeHTTP(w, r)
		}
	}
}

const large = objects.PartBytes + 1

func TestDirectoryBucket(t *testing.T) {
	server := s3test.StartMock(t)
	s := open(t, "s3://"+s3test.DirectoryBucket+"/p", server.Options())
	testContract(t, s, 1000)
	var names []string
	for i := range 20 {
		names = append(names, fmt.Sprintf("many/%02d", i))
		ok(t, s.Put(t.Context(), names[i], nil))
	}
	server.SetFault(s3test.EveryThird())
	wantList(t, s, "ma", names...)
	wantList(t, s, "many/1", names[10:]...)
}

func TestBucket(t *testing.T) {
	server := s3test.Start(t)
	testBucket(t, server)
	testTidy(t, open(t, server.Target("abandoned"), server.Options()), large)
}

// TestMinIO leaves Tidy out: MinIO lists no uploads by prefix, and removes old ones by itself.
func TestMinIO(t *testing.T) {
	server := s3test.StartMinIO(t)
	testBucket(t, server)

	server.SetFault(refusing(func(r *http.Request) bool {
		begins := r.Method == http.MethodPut && !r.URL.Query().Has("uploadId") || r.URL.Query().Has("uploads")
		return begins != (r.Header.Get("X-Amz-Server-Side-Encryption") != "")
	}, http.StatusForbidden, "AccessDenied"))
	o := server.Options()
	wantText(t, open(t, server.Target("plain"), o).Put(t.Context(), "a", nil), "set backup-sse")
	for _, o.SSE = range []string{"AES256", "aws:kms", "arn:aws:kms:" + s3test.KMSKey} {
		testContract(t, open(t, server.Target(o.SSE), o), large)
	}

	host := s3test.Bucket + "." + s3test.Domain
	server.SetFault(refusing(func(r *http.Request) bool { return r.Host != host }, http.StatusForbidden, "PathStyleDomainForbidden"))
	o = server.Options()
	wantText(t, ask(t, open(t, server.Target("path"), o)), "set backup-host-style")
	for _, name := range []string{s3test.Domain, host} {
		o.Endpoint, o.HostStyle = "http://"+name, true
		s := open(t, server.Target(name), o)
		objects.DialOnly(s, strings.TrimPrefix(server.Endpoint, "http://"))
		testContract(t, s, large)
	}
}

func testBucket(t *testing.T, server *s3test.Server) {
	run := func(name string, test func(*testing.T, objects.Store)) {
		server.SetFault(nil)
		t.Run(name, func(t *testing.T) { test(t, open(t, server.Target(name), server.Options())) })
	}
	run("contract", func(t *testing.T, s objects.Store) { testContract(t, s, 2*objects.PartBytes) })
	run("every third request fails", func(t *testing.T, s objects.Store) {
		server.SetFault(s3test.EveryThird())
		testContract(t, s, large)
	})
	run("lost answer", func(t *testing.T, s objects.Store) {
		for _, size := range []int{1, large} {
			server.SetFault(onFirst(conditional, s3test.LoseAnswer))
			ok(t, s.Put(t.Context(), fmt.Sprint(size), noise(size)))
			server.SetFault(s3test.CutAnswer)
			wantObject(t, s, fmt.Sprint(size), max(0, size-20), noise(size))
		}
	})
	run("quicker writer", func(t *testing.T, s objects.Store) {
		for _, size := range []int{1, large} {
			name := fmt.Sprint(size)
			server.SetFault(onFirst(conditional, func(w http.ResponseWriter, r *http.Request, server http.Handler) {
				_ = s.Put(t.Context(), name, []byte("first")) // wantObject checks it
				server.ServeHTTP(w, r)
			}))
			wantIs(t, s.Put(t.Context(), name, noise(size)), objects.ErrExists)
			wantObject(t, s, name, 0, []byte("first"))
		}
	})
	for _, status := range []int{http.StatusNotImplemented, http.StatusBadRequest} {
		run(fmt.Sprint("no conditions ", status), func(t *testing.T, s objects.Store) {
			server.SetFault(refusing(conditional, status, "NotImplemented"))
			testContract(t, s, 1000)
		})
	}
	run("conflict at the end", func(t *testing.T, s objects.Store) {
		var first atomic.Pointer[string] // this upload can never be completed
		server.SetFault(refusing(func(r *http.Request) bool {
			id := r.URL.Query().Get("uploadId")
			return conditional(r) && (first.CompareAndSwap(nil, &id) || *first.Load() == id)
		}, http.StatusConflict, "ConditionalRequestConflict"))
		ok(t, s.Put(t.Context(), "a", noise(large)))
		wantObject(t, s, "a", 0, noise(large))
	})
	run("pages", func(t *testing.T, s objects.Store) {
		const folders, each = 8, 150
		var names []string
		for i := range folders * each {
			names = append(names, fmt.Sprintf("a/%d/%04d", i/each, i))
		}
		var writers sync.WaitGroup
		for i := range folders {
			writers.Go(func() {
				for _, name := range names[i*each:][:each] {
					_ = s.Put(t.Context(), name, nil) // wantList checks it
				}
			})
		}
		writers.Wait()
		wantList(t, s, "", names...)
		for _, prefix := range []string{"", "a", "a/"} {
			server.SetFault(onFirst(func(r *http.Request) bool { return r.URL.Query().Has("continuation-token") }, s3test.CutAnswer))
			wantList(t, s, prefix, names...)
		}
	})
	run("mistakes", func(t *testing.T, _ objects.Store) {
		o := server.Options()
		wantText(t, ask(t, open(t, "s3://other", o)), "has no bucket other")
		o.CredentialsFile = file(t, keysText("hush"))
		wantText(t, ask(t, open(t, server.Target(""), o)), "does not know the access key")
		o.CredentialsFile = file(t, keysText(s3test.AccessKey))
		wantText(t, ask(t, open(t, server.Target(""), o)), "the secret key from the profile [default] of")
	})
}
