package objects

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
)

const (
	// rereadAfter is how long keys without an expiry time are used before their source is read
	// again.
	rereadAfter = 10 * time.Second
	roleWithin  = 5 * time.Second
)

// keySource is the credentials.Provider of a bucket. It never falls back to anonymous requests.
type keySource struct {
	options Options

	mu            sync.Mutex // guards the fields below
	keys, earlier credentials.Value
	from          string    // where keys came from, for errors
	renewAt       time.Time // zero: there are no keys, or the server has refused them
}

func (s *keySource) IsExpired() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !time.Now().Before(s.renewAt)
}

func (s *keySource) RetrieveWithCredContext(*credentials.CredContext) (credentials.Value, error) {
	return s.Retrieve()
}

// Retrieve returns the keys. While their source fails, it keeps the keys that the server has
// accepted, because a file may be half written.
func (s *keySource) Retrieve() (credentials.Value, error) {
	keys, from, err := findKeys(s.options)
	if err == nil && (keys.AccessKeyID == "" || keys.SecretAccessKey == "") {
		err = fmt.Errorf("%s lacks aws_access_key_id or aws_secret_access_key", from)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil && s.renewAt.IsZero() {
		return credentials.Value{}, finalError(err.Error())
	}
	keys.SignerType = credentials.SignatureV4
	if err == nil && keys != s.keys {
		s.keys, s.earlier, s.from = keys, s.keys, from
	}
	s.renewAt = time.Now().Add(max(rereadAfter, time.Until(s.keys.Expiration)/2))
	return s.keys, nil
}

func (s *keySource) forget() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.renewAt = time.Time{}
}

func (s *keySource) origin() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.from
}

// longToken matches signatures, and tokens that were cut off or encoded.
var longToken = regexp.MustCompile(`[A-Za-z0-9+/=%_]{40,}`)

// hide removes the keys from a text.
func (s *keySource) hide(text string) string {
	const hidden = "(hidden)"
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, k := range []credentials.Value{s.keys, s.earlier} {
		for _, secret := range []string{k.SessionToken, k.SecretAccessKey, k.AccessKeyID} {
			if secret != "" {
				text = strings.ReplaceAll(text, secret, hidden)
			}
		}
	}
	return longToken.ReplaceAllString(text, hidden)
}

// findKeys asks exactly one source: the given file, the role, the variables, or the usual files.
func findKeys(o Options) (keys credentials.Value, from string, err error) {
	if o.CredentialsFile != "" {
		return profileKeys(o)
	}
	if o.MachineRole {
		keys, err = roleKeys()
		return keys, "the role of this machine", err
	}
	// The value of a mounted secret often ends in a newline.
	get := func(name string) string { return strings.TrimSpace(os.Getenv(name)) }
	keys.AccessKeyID, keys.SecretAccessKey = get("AWS_ACCESS_KEY_ID"), get("AWS_SECRET_ACCESS_KEY")
	keys.SessionToken = get("AWS_SESSION_TOKEN")
	switch {
	case keys.AccessKeyID+keys.SecretAccessKey == "":
		return profileKeys(o)
	case keys.AccessKeyID == "" || keys.SecretAccessKey == "":
		err = errors.New("only one of AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY is set")
	}
	return keys, "the AWS_ variables", err
}

func profileKeys(o Options) (keys credentials.Value, from string, err error) {
	file := cmp.Or(o.CredentialsFile, awsFilePath("AWS_SHARED_CREDENTIALS_FILE", "credentials"), "~/.aws/credentials")
	from = fmt.Sprintf("the profile [%s] of %s", profileName(), file)
	p, err := readProfile(o.CredentialsFile)
	keys.AccessKeyID, keys.SecretAccessKey = p["aws_access_key_id"], p["aws_secret_access_key"]
	keys.SessionToken = p["aws_session_token"]
	switch {
	case err != nil:
	case p["role_arn"] != "":
		err = fmt.Errorf("%s has role_arn, which streamd does not assume: use a profile with "+
			"`credential_process = aws configure export-credentials --profile %s`", from, profileName())
	case keys.AccessKeyID+keys.SecretAccessKey != "":
	case p["credential_process"]+p["sso_role_name"] != "":
		if keys, err = (&credentials.FileAWSCredentials{Filename: o.CredentialsFile}).RetrieveWithCredContext(nil); err != nil {
			// The library's error may quote the file or the program's output.
			err = fmt.Errorf("%s gave no credentials: try its credential_process (a program with at "+
				"least one argument), or run `aws sso login`", from)
		}
	case o.CredentialsFile == "":
		err = fmt.Errorf("no credentials in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, nor in %s: "+
			"put them there, or set %scredentials-file or %[2]smachine-role", from, o.Prefix)
	}
	return keys, from, err
}

// roleKeys asks the service that the variables of a pod or container name, or else that of EC2.
func roleKeys() (credentials.Value, error) {
	role := credentials.IAM{Client: &http.Client{Timeout: roleWithin, Transport: &http.Transport{
		DisableKeepAlives: true,
		Proxy: func(r *http.Request) (*url.URL, error) {
			if r.URL.Scheme == "http" { // a service on this machine
				return nil, nil
			}
			return http.ProxyFromEnvironment(r)
		},
	}}}
	switch {
	case os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE") != "":
		role.Endpoint = os.Getenv("AWS_ENDPOINT_URL_STS")
	case os.Getenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI")+os.Getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI") == "":
		role.Endpoint = strings.TrimSuffix(os.Getenv("AWS_EC2_METADATA_SERVICE_ENDPOINT"), "/")
	}
	keys, err := role.Retrieve()
	if err != nil {
		return keys, fmt.Errorf("the role of this machine gave no credentials: %.*q",
			maxErrorRunes, longToken.ReplaceAllString(err.Error(), "(hidden)"))
	}
	return keys, nil
}
