package objects_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/streamd/streamd/server/backup/objects"
	"github.com/streamd/streamd/tests/s3test"
	"github.com/streamd/streamd/tests/suite"
)

// In servePage, each key has three rows, so pages end within keys. Every keptEvery-th key exists at
// noon, with one byte.
const rowsOfKey, keptEvery = 3, 99

var noon = time.Date(2027, 3, 1, 12, 0, 0, 0, time.UTC)

func keyName(n int) string { return fmt.Sprintf("%060d", n) }

// servePage answers a listing of versions, and reports whether the page is the last. As some
// servers do, it puts the delete markers of a page after its versions.
func servePage(w http.ResponseWriter, r *http.Request, keys, pageRows int) (last bool) {
	from := 0
	if id, err := strconv.Atoi(r.URL.Query().Get("version-id-marker")); err == nil {
		from = id + 1
	} else if n, err := strconv.Atoi(r.URL.Query().Get("key-marker")); err == nil {
		from = (n + 1) * rowsOfKey
	}
	to := min(from+pageRows, keys*rowsOfKey)
	var versions, markers strings.Builder
	for row := from; row < to; row++ {
		n, age := row/rowsOfKey, row%rowsOfKey
		at := noon.Add(-time.Duration(age) * time.Hour)
		if n%keptEvery == 0 {
			at = at.Add(time.Minute)
		}
		if age == 0 {
			markers.WriteString(s3test.ListRow("DeleteMarker", keyName(n), row, 0, at))
		} else {
			versions.WriteString(s3test.ListRow("Version", keyName(n), row, age, at))
		}
	}
	last = to == keys*rowsOfKey
	_, _ = fmt.Fprintf(w, "<ListVersionsResult>%s%s<IsTruncated>%t</IsTruncated><NextKeyMarker>%s</NextKeyMarker>"+
		"<NextVersionIdMarker>%d</NextVersionIdMarker></ListVersionsResult>",
		&versions, &markers, !last, keyName((to-1)/rowsOfKey), to-1)
	return last
}

func wantStateAtNoon(t *testing.T, keys int, handle http.HandlerFunc) {
	t.Helper()
	o := objects.Options{Endpoint: serve(t, handle), Region: "here", CredentialsFile: file(t, keysText("id"))}
	s := open(t, "s3://bucket?at="+noon.Format(time.RFC3339), o)
	var rows int64
	ok(t, objects.ListVersions(t.Context(), s, func(n int64) { rows += n }))
	if want := int64(keys * rowsOfKey); rows < want || rows > want*5/4 {
		t.Errorf("%d versions were listed, of %d", rows, want)
	}
	next := 0
	for info, err := range s.List(t.Context(), "") {
		ok(t, err)
		if info.Name != keyName(next) || info.Bytes != 1 {
			t.Fatalf("%+v, want key %d", info, next)
		}
		next += keptEvery
	}
	if next < keys {
		t.Errorf("key %d is missing", next)
	}
}

func TestListingOfVersionsResumes(t *testing.T) {
	const keys, pageRows = 1000, 10          // 300 pages
	for _, every := range []int64{200, 21} { // with 21, listings also break within keys that are kept
		var requests atomic.Int64
		wantStateAtNoon(t, keys, func(w http.ResponseWriter, r *http.Request) {
			if requests.Add(1)%every == 0 {
				s3test.Refuse(w, http.StatusServiceUnavailable, "SlowDown")
			} else {
				servePage(w, r, keys, pageRows)
			}
		})
	}
}

func TestDeletedVersionsTakeNoMemory(t *testing.T) {
	suite.Long(t, "lists 90,000 versions")
	const keys = 30_000
	heapBytes := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	before := heapBytes()
	wantStateAtNoon(t, keys, func(w http.ResponseWriter, r *http.Request) {
		page := httptest.NewRecorder()
		if servePage(page, r, keys, 1000) {
			if grown := heapBytes() - before; grown > 3<<20 {
				t.Errorf("the listing takes %d KiB", grown>>10)
			}
		}
		_, _ = page.Body.WriteTo(w)
	})
}
