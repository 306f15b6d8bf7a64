package objects_test

import (
	"encoding/pem"
	"fmt"
	"io"
	"io/fs"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/streamd/streamd/server/backup/objects"
	"github.com/streamd/streamd/tests/s3test"
)

func file(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "file")
	ok(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func keysText(id string) string {
	return "aws_access_key_id = " + id + "\naws_secret_access_key = hush-secret\n"
}

func serve(t *testing.T, handle http.HandlerFunc) string {
	server := httptest.NewServer(handle)
	t.Cleanup(server.Close)
	return server.URL
}

// ask reads an object that does not exist.
func ask(t *testing.T, s objects.Store) error {
	_, err := s.Open(t.Context(), "x", 0)
	return err
}

func askOnce(t *testing.T, endpoint string, silence time.Duration) error {
	keys := file(t, keysText("hush-id")+"aws_session_token = hush-token")
	s := open(t, "s3://bucket", objects.Options{Endpoint: endpoint, Region: "here", CredentialsFile: keys})
	objects.SetLimits(s, 0, silence)
	return ask(t, s)
}

func TestRefusalsAreExplained(t *testing.T) {
	for _, tt := range []struct {
		status     int
		code, want string
	}{
		{404, "NoSuchBucket", "has no bucket bucket"},
		{301, "PermanentRedirect", "in the region there: set backup-region"},
		{400, "AuthorizationHeaderMalformed", "in the region there"},
		{403, "RequestTimeTooSkewed", "differ by 2h"},
		{403, "AccessDenied", "needs s3:GetObject"},
		{400, "InvalidToken", "renew it"},
		{400, "Unheard", "Unheard: AWS4-HMAC-SHA256 Credential=(hidden)"},
	} {
		wantText(t, askOnce(t, serve(t, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Date", time.Now().UTC().Add(-2*time.Hour).Format(http.TimeFormat))
			w.Header().Set("X-Amz-Bucket-Region", "there")
			w.WriteHeader(tt.status)
			_, _ = fmt.Fprintf(w, "<Error><Code>%s</Code><Message>%s\n%s</Message></Error>",
				tt.code, r.Header.Get("Authorization"), r.Header.Get("X-Amz-Security-Token"))
		}), time.Minute), tt.want)
	}
}

func TestRefusalOfKMS(t *testing.T) {
	wantText(t, askOnce(t, serve(t, func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusForbidden)
		_, _ = io.WriteString(w, "<Error><Code>AccessDenied</Code><Message>no kms:Decrypt</Message></Error>")
	}), time.Minute), "needs kms:Decrypt")
}

func TestWrongEndpoints(t *testing.T) {
	web := serve(t, http.NotFound)
	wantText(t, askOnce(t, web, time.Minute), "is no S3 endpoint")
	wantText(t, askOnce(t, strings.TrimPrefix(web, "http://"), time.Minute), "does not speak TLS")
	silent := serve(t, func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	wantText(t, askOnce(t, silent, 10*time.Millisecond), "no usable answer")

	secure := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		s3test.Refuse(w, http.StatusNotFound, "NoSuchKey")
	}))
	secure.Config.ErrorLog = log.New(io.Discard, "", 0)
	secure.StartTLS()
	defer secure.Close()
	wantText(t, askOnce(t, secure.URL, time.Minute), "set AWS_CA_BUNDLE")
	authority := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: secure.Certificate().Raw})
	t.Setenv("AWS_CA_BUNDLE", file(t, string(authority)))
	wantIs(t, askOnce(t, secure.URL, time.Minute), fs.ErrNotExist)
}

func TestSourcesOfCredentials(t *testing.T) {
	var accepted atomic.Pointer[string]
	o := objects.Options{Region: "here", Endpoint: serve(t, func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.Header.Get("Authorization"), "Credential="+*accepted.Load()+"/") {
			s3test.Refuse(w, http.StatusNotFound, "NoSuchKey")
		} else {
			s3test.Refuse(w, http.StatusForbidden, "InvalidAccessKeyId")
		}
	})}
	var roleAsked atomic.Bool
	t.Setenv("AWS_EC2_METADATA_SERVICE_ENDPOINT", serve(t, func(w http.ResponseWriter, r *http.Request) {
		roleAsked.Store(true)
		text := "name"
		if strings.HasSuffix(r.URL.Path, "/name") {
			text = `{"Code": "Success", "AccessKeyId": "role", "SecretAccessKey": "hush", "Expiration": "2100-01-01T00:00:00Z"}`
		}
		_, _ = io.WriteString(w, text)
	}))
	fresh := func() objects.Store { return open(t, "s3://bucket", o) }
	wantKey := func(s objects.Store, id string) {
		t.Helper()
		accepted.Store(&id)
		wantIs(t, ask(t, s), fs.ErrNotExist)
	}

	wantText(t, ask(t, fresh()), "or set backup-credentials-file or backup-machine-role")
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", file(t, "[default]\n"+keysText("usual")+"[work]\n"+keysText("work")))
	wantKey(fresh(), "usual")
	t.Setenv("AWS_PROFILE", "work")
	wantKey(fresh(), "work")
	t.Setenv("AWS_PROFILE", "program")
	t.Setenv("AWS_CONFIG_FILE", file(t, "[profile program]\ncredential_process = cat "+
		file(t, `{"Version": 1, "AccessKeyId": "program", "SecretAccessKey": "hush"}`)))
	wantKey(fresh(), "program")
	t.Setenv("AWS_ACCESS_KEY_ID", "variable\n")
	wantText(t, ask(t, fresh()), "only one of")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "hush")
	wantKey(fresh(), "variable")
	if roleAsked.Load() {
		t.Error("the role was asked for without the setting")
	}
	o.MachineRole = true
	wantKey(fresh(), "role")

	o.CredentialsFile = file(t, "hush")
	s := fresh()
	wantText(t, ask(t, s), "neither [PROFILE] nor NAME = VALUE")
	ok(t, os.Remove(o.CredentialsFile))
	wantText(t, ask(t, s), "no such file")
	for _, id := range []string{"old", "rotated"} {
		ok(t, os.WriteFile(o.CredentialsFile, []byte(keysText(id)), 0o600))
		wantKey(s, id)
	}
}
