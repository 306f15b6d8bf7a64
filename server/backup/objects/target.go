package objects

import (
	"errors"
	"net/url"
	"regexp"
	"strings"

	"github.com/minio/minio-go/v7/pkg/encrypt"

	"github.com/streamd/streamd/aof"
)

// Options say how to reach a bucket. An empty field leaves the choice to the variables and files of
// AWS's tools. A directory ignores all fields.
type Options struct {
	Endpoint        string // a URL, or a host for HTTPS
	Region          string
	CredentialsFile string // in the form of ~/.aws/credentials
	MachineRole     bool   // ask the machine, container or pod for credentials
	SSE             string // server-side encryption: AES256, aws:kms, or the ARN of a KMS key
	HostStyle       bool   // the bucket is part of the host's name, not of the path
	// Prefix is put before the names of these options in error messages. The default is "backup-",
	// for the server's settings.
	Prefix string
}

// Open returns the Store of a path or of s3://bucket/prefix. It creates nothing and asks no server.
// With ?at=TIME, a versioned bucket is read as it was at that time.
func Open(target string, o Options) (Store, error) {
	if now, at, past := strings.Cut(target, atQuery); past && IsURL(target) {
		return openPast(now, at, o)
	}
	if err := CheckTarget(target); err != nil {
		return nil, err
	}
	if !IsURL(target) {
		return Dir(aof.OS(), target), nil
	}
	b, err := openBucket(target, o)
	if err != nil {
		return nil, err
	}
	return b, nil
}

// IsURL reports whether a target was not meant as a path.
func IsURL(target string) bool {
	return strings.Contains(target, "://") || strings.HasPrefix(strings.ToLower(target), "s3:")
}

// CheckTarget checks the form of a target. The error omits the text, which may contain a secret.
func CheckTarget(target string) (err error) {
	switch {
	case target == "" || target == "-":
		return errTarget
	case IsURL(target):
		_, _, err = parseBucket(target)
	}
	return err
}

var (
	errTarget = errors.New("a target is a directory or s3://bucket/prefix")
	errSecret = errors.New("a URL may not contain credentials: use AWS_ACCESS_KEY_ID and " +
		"AWS_SECRET_ACCESS_KEY, or a credentials file")

	bucketName = regexp.MustCompile(`^[A-Za-z0-9][\w.-]+[A-Za-z0-9]$`)
)

const (
	maxBucketBytes = 63
	maxPrefixBytes = 768 // a key has at most 1024
)

// parseBucket returns a prefix that is empty or ends in a slash.
func parseBucket(target string) (bucket, prefix string, err error) {
	rest, ok := strings.CutPrefix(target, "s3://")
	bucket, prefix, _ = strings.Cut(rest, "/")
	prefix = strings.TrimRight(prefix, "/")
	switch {
	case !ok:
		return "", "", errTarget
	case strings.Contains(rest, "@") && strings.ContainsAny(bucket, ":@"):
		return "", "", errSecret
	case !bucketName.MatchString(bucket) || len(bucket) > maxBucketBytes:
		return "", "", errors.New("the bucket in s3://bucket/prefix has 3 to 63 letters, digits, " +
			"dots and hyphens; the address of the server is the endpoint")
	case prefix == "":
		return bucket, "", nil
	case checkName(prefix+"/x") != nil || strings.Contains(prefix, "?") || len(prefix) > maxPrefixBytes:
		return "", "", errors.New(`the prefix in s3://bucket/prefix has at most 768 bytes, ` +
			`and no "?", "//", "/./" or "/../"`)
	}
	return bucket, prefix + "/", nil
}

// CheckEndpoint is CheckTarget for Options.Endpoint.
func CheckEndpoint(endpoint string) (err error) {
	if endpoint != "" {
		_, err = parseEndpoint(endpoint)
	}
	return err
}

func parseSSE(sse string) (encrypt.ServerSide, error) {
	switch {
	case sse == "":
		return nil, nil
	case strings.EqualFold(sse, "AES256"):
		return encrypt.NewSSE(), nil
	case sse == "aws:kms":
		return encrypt.NewSSEKMS("", nil)
	case strings.HasPrefix(sse, "arn:"):
		return encrypt.NewSSEKMS(sse, nil)
	}
	return nil, errors.New("give AES256, aws:kms, or the ARN of a KMS key")
}

func parseEndpoint(endpoint string) (*url.URL, error) {
	if strings.Contains(endpoint, "@") {
		return nil, errSecret
	}
	if !strings.Contains(endpoint, "://") {
		endpoint = "https://" + endpoint
	}
	u, err := url.Parse(strings.TrimSuffix(endpoint, "/"))
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" ||
		u.Path+u.RawQuery+u.Fragment != "" {
		return nil, errors.New("an endpoint is https://HOST[:PORT] or http://HOST[:PORT], " +
			"without a bucket or a path")
	}
	return u, nil
}
