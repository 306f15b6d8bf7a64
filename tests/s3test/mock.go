package s3test

import (
	"bytes"
	"fmt"
	"html"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

// DirectoryBucket is a second name for the Bucket of StartMock. Under this name it lists as a
// directory bucket of Amazon S3 does: out of order, only whole folders, and without versions.
const DirectoryBucket = "backups--use1-az4--x-s3"

const mockPageNames = 3

// StartMock starts a versioned bucket in memory. It checks no keys, and takes no uploads in parts.
func StartMock(t testing.TB) *Server {
	server := httptest.NewServer(&mock{versions: map[string][]mockVersion{}})
	t.Cleanup(server.Close)
	return &Server{Proxy: newProxy(t, server.Listener.Addr().String()), CredentialsFile: writeCredentials(t)}
}

type mock struct {
	mu       sync.Mutex               // guards versions
	versions map[string][]mockVersion // by key, the oldest first; the index is the version's id
}

type mockVersion struct {
	data    []byte
	writer  string
	at      time.Time
	deleted bool
}

const writerHeader = "X-Amz-Meta-Streamd-Writer"

func (m *mock) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		Refuse(w, http.StatusBadRequest, "IncompleteBody")
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	bucket, key, _ := strings.Cut(r.URL.Path[1:], "/")
	query := r.URL.Query()
	switch {
	case query.Has("location"):
		_, _ = io.WriteString(w, "<LocationConstraint/>")
	case query.Has("list-type"):
		m.list(w, query, bucket == DirectoryBucket)
	case query.Has("versions") && bucket != DirectoryBucket:
		m.listVersions(w, query.Get("prefix"))
	case key == "" || r.Method == http.MethodPost:
		Refuse(w, http.StatusNotImplemented, "NotImplemented")
	case r.Method == http.MethodPut && !m.current(key).deleted:
		Refuse(w, http.StatusPreconditionFailed, "PreconditionFailed")
	case r.Method == http.MethodPut:
		v := mockVersion{data: body, writer: r.Header.Get(writerHeader), at: time.Now()}
		m.versions[key] = append(m.versions[key], v)
	case r.Method == http.MethodDelete:
		m.versions[key] = append(m.versions[key], mockVersion{at: time.Now(), deleted: true})
		w.WriteHeader(http.StatusNoContent)
	default:
		m.get(w, r, key)
	}
}

func (m *mock) current(key string) mockVersion {
	if all := m.versions[key]; len(all) > 0 {
		return all[len(all)-1]
	}
	return mockVersion{deleted: true}
}

func (m *mock) get(w http.ResponseWriter, r *http.Request, key string) {
	v := m.current(key)
	if id, err := strconv.Atoi(r.URL.Query().Get("versionId")); err == nil {
		v = m.versions[key][id]
	}
	if v.deleted {
		w.Header().Set("X-Amz-Delete-Marker", strconv.FormatBool(!v.at.IsZero()))
		Refuse(w, http.StatusNotFound, "NoSuchKey")
		return
	}
	w.Header().Set("ETag", fmt.Sprintf(`"%d"`, v.at.UnixNano()))
	w.Header().Set(writerHeader, v.writer)
	http.ServeContent(w, r, "", v.at, bytes.NewReader(v.data))
}

func (m *mock) keys(prefix string) []string {
	all := slices.Sorted(maps.Keys(m.versions))
	return slices.DeleteFunc(all, func(key string) bool { return !strings.HasPrefix(key, prefix) })
}

func (m *mock) list(w http.ResponseWriter, query url.Values, directory bool) {
	prefix := query.Get("prefix")
	if directory && (query.Has("start-after") || !strings.HasSuffix("/"+prefix, "/")) {
		Refuse(w, http.StatusBadRequest, "InvalidRequest")
		return
	}
	var rows []string
	for _, key := range m.keys(prefix) {
		folder, _, nested := strings.Cut(key[len(prefix):], "/")
		switch v := m.current(key); {
		case v.deleted || key <= query.Get("start-after"):
		case nested && query.Get("delimiter") != "":
			rows = append(rows, "<CommonPrefixes><Prefix>"+prefix+folder+"/</Prefix></CommonPrefixes>")
		default:
			rows = append(rows, ListRow("Contents", key, 0, len(v.data), v.at))
		}
	}
	rows = slices.Compact(rows)
	from, _ := strconv.Atoi(query.Get("continuation-token"))
	to := len(rows)
	if directory {
		slices.Reverse(rows)
		to = min(to, from+mockPageNames)
	}
	_, _ = fmt.Fprintf(w, "<ListBucketResult>%s<IsTruncated>%t</IsTruncated>"+
		"<NextContinuationToken>%d</NextContinuationToken></ListBucketResult>",
		strings.Join(rows[min(from, to):to], ""), to < len(rows), to)
}

func (m *mock) listVersions(w http.ResponseWriter, prefix string) {
	var rows strings.Builder
	for _, key := range m.keys(prefix) {
		for id, v := range slices.Backward(m.versions[key]) {
			element := "Version"
			if v.deleted {
				element = "DeleteMarker"
			}
			rows.WriteString(ListRow(element, key, id, len(v.data), v.at))
		}
	}
	_, _ = fmt.Fprintf(w, "<ListVersionsResult>%s</ListVersionsResult>", &rows)
}

// ListRow returns the XML of an object, version or delete marker in a listing.
func ListRow(element, key string, id, sizeBytes int, at time.Time) string {
	return fmt.Sprintf("<%s><Key>%s</Key><VersionId>%d</VersionId><Size>%d</Size><LastModified>%s</LastModified></%[1]s>",
		element, html.EscapeString(key), id, sizeBytes, at.UTC().Format(time.RFC3339Nano))
}
