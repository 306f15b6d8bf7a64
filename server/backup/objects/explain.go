package objects

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"
	"unicode"

	"github.com/minio/minio-go/v7"
)

const maxErrorRunes = 400

// explain turns the error of a request into advice. The result wraps nothing from the network, so
// that no caller takes a broken connection for the end of an object, or for damage.
func (b *bucket) explain(err error, permissions string) error {
	if final, ok := errors.AsType[finalError](err); ok {
		return final
	}
	if err == ErrExists || err == context.Canceled || err == context.DeadlineExceeded {
		return err
	}
	if a := errorResponse(err); a.Code != "" || a.StatusCode != 0 {
		return errors.New(b.explainAnswer(a, permissions))
	}
	if inner, ok := errors.AsType[*url.Error](err); ok {
		err = inner.Err
	}
	o := b.options
	if _, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		return fmt.Errorf("the certificate of %s is from an unknown authority: "+
			"set AWS_CA_BUNDLE to a file with the authority's certificate", o.Endpoint)
	}
	if bad, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return fmt.Errorf("the certificate of %s is not valid: %s", o.Endpoint, b.quote(bad.Err.Error()))
	}
	if errors.Is(err, http.ErrSchemeMismatch) {
		return fmt.Errorf("%s does not speak TLS: begin %sendpoint with http://", o.Endpoint, o.Prefix)
	}
	advice := ""
	if o.Endpoint == amazonEndpoint {
		advice = "; for another storage than Amazon's, set " + o.Prefix + "endpoint"
	}
	return fmt.Errorf("no usable answer from %s: %s%s", o.Endpoint, b.quote(err.Error()), advice)
}

func (b *bucket) explainAnswer(a minio.ErrorResponse, permissions string) string {
	o, keys := b.options, b.keys.origin()
	switch {
	case a.Code == minio.NoSuchBucket:
		return fmt.Sprintf("%s has no bucket %s: create it, or correct its name or %sendpoint",
			o.Endpoint, b.name, o.Prefix)
	case a.Code == "InvalidAccessKeyId":
		return fmt.Sprintf("%s does not know the access key from %s: correct the key or %sendpoint",
			o.Endpoint, keys, o.Prefix)
	case a.Code == "SignatureDoesNotMatch":
		return fmt.Sprintf("%s refuses the signature: the secret key from %s is wrong, "+
			"or a proxy changes the requests", o.Endpoint, keys)
	case refusesToken(a):
		return fmt.Sprintf("the session token from %s has expired or is wrong: renew it", keys)
	case a.Code == "RequestTimeTooSkewed":
		return fmt.Sprintf("the clocks of this machine and of %s differ by %v: set them right",
			o.Endpoint, time.Duration(b.transport.skew.Load()).Abs().Round(time.Minute))
	case refusesRegion(a) && a.Region != "":
		return fmt.Sprintf("the bucket %s is in the region %s: set %sregion to it",
			b.name, b.quote(a.Region), o.Prefix)
	case refusesRegion(a):
		return fmt.Sprintf("%s refuses the region %s: set %sregion to that of the bucket (%s)",
			o.Endpoint, cmp.Or(o.Region, "us-east-1"), o.Prefix, b.quote(a.Message))
	case a.Code == "PathStyleDomainForbidden", a.Code == "SecondLevelDomainForbidden", a.Code == "VirtualHostDomainRequired":
		return fmt.Sprintf("%s wants the bucket in the name of the host: set %shost-style", o.Endpoint, o.Prefix)
	case a.Code == "InvalidObjectState":
		return "it was moved to an archive class: restore it in the storage first"
	case refusesKMS(a):
		return fmt.Sprintf("%s denies access: the key from %s needs kms:Decrypt on the KMS key, "+
			"and kms:GenerateDataKey to write (%s)", o.Endpoint, keys, b.quote(a.Message))
	case a.Code == minio.AccessDenied:
		return fmt.Sprintf("%s denies access: the key from %s needs %s on the bucket %s (%s)",
			o.Endpoint, keys, permissions, b.name, b.quote(a.Message))
	}
	return fmt.Sprintf("%s answered %s", o.Endpoint, b.quote(a.Code+": "+a.Message))
}

func refusesKMS(a minio.ErrorResponse) bool {
	return a.Code == minio.AccessDenied &&
		(strings.Contains(a.Message, "kms:Decrypt") || strings.Contains(a.Message, "kms:GenerateDataKey"))
}

// quote makes one short line of a server's text, which may repeat the headers of the request.
func (b *bucket) quote(text string) string {
	words := strings.FieldsFunc(b.keys.hide(text), func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) })
	return fmt.Sprintf("%.*s", maxErrorRunes, strings.Join(words, " "))
}
