package certs

import (
	"crypto/tls"
	"fmt"
	"slices"
	"strings"
)

// suite is a safe TLS 1.2 cipher suite that Go supports. words holds the OpenSSL cipher list
// keywords that select the suite.
type suite struct {
	id    uint16
	name  string // name of the suite in OpenSSL
	words string
}

// suites returns the suites in Go's order of preference.
func suites() []suite {
	const all = " ALL DEFAULT HIGH ECDHE KECDHE EECDH KEECDH ECDH "
	return []suite{
		{
			tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,
			"ECDHE-ECDSA-AES128-GCM-SHA256",
			all + "ECDSA AECDSA AES AES128 AESGCM SHA256 TLSV1.2 FIPS ",
		},
		{tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, "ECDHE-RSA-AES128-GCM-SHA256", all + "ARSA AES AES128 AESGCM SHA256 TLSV1.2 FIPS "},
		{
			tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,
			"ECDHE-ECDSA-AES256-GCM-SHA384",
			all + "ECDSA AECDSA AES AES256 AESGCM SHA384 TLSV1.2 FIPS ",
		},
		{tls.TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384, "ECDHE-RSA-AES256-GCM-SHA384", all + "ARSA AES AES256 AESGCM SHA384 TLSV1.2 FIPS "},
		{tls.TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256, "ECDHE-ECDSA-CHACHA20-POLY1305", all + "ECDSA AECDSA CHACHA20 TLSV1.2 "},
		{tls.TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256, "ECDHE-RSA-CHACHA20-POLY1305", all + "ARSA CHACHA20 TLSV1.2 "},
		{tls.TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA, "ECDHE-ECDSA-AES128-SHA", all + "ECDSA AECDSA AES AES128 SHA SHA1 TLSV1 TLSV1.0 FIPS "},
		{tls.TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA, "ECDHE-RSA-AES128-SHA", all + "ARSA AES AES128 SHA SHA1 TLSV1 TLSV1.0 FIPS "},
		{tls.TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA, "ECDHE-ECDSA-AES256-SHA", all + "ECDSA AECDSA AES AES256 SHA SHA1 TLSV1 TLSV1.0 FIPS "},
		{tls.TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA, "ECDHE-RSA-AES256-SHA", all + "ARSA AES AES256 SHA SHA1 TLSV1 TLSV1.0 FIPS "},
	}
}

// otherWords are the remaining keywords of OpenSSL's cipher lists. They select no suite that Go
// supports, or are parts of the names of unsupported suites.
const otherWords = `
	MEDIUM LOW EXP EXPORT COMPLEMENTOFDEFAULT COMPLEMENTOFALL ENULL ANULL NULL RSA KRSA DH DHE EDH
	KDH KDHE KEDH ADH AECDH KECDH DSS ADSS PSK KPSK KRSAPSK KDHEPSK KECDHEPSK APSK SRP KSRP ASRP
	RC4 RC2 MD5 DES 3DES CAMELLIA CAMELLIA128 CAMELLIA256 SEED IDEA ARIA ARIA128 ARIA256 ARIAGCM
	AESCCM AESCCM8 CCM CCM8 CBC CBC3 GCM POLY1305 GOST KGOST AGOST SSLV3 SUITEB128 SUITEB192`

// ParseCiphers parses a list of TLS 1.2 cipher suites in OpenSSL's format (`man ciphers`). An item
// is a suite name, a keyword for several suites, or keywords joined by '+', and may have the prefix
// '!', '-' or '+'. For an empty list it returns nil, which leaves the choice to Go. It skips suites
// that are unsafe or that Go lacks, because the list says what is allowed, not what must exist. At
// least one suite must remain. If the list has only TLS 1.3 suites, TLS 1.2 gets none: the result
// is empty, but not nil.
func ParseCiphers(list string) ([]uint16, error) {
	words := strings.FieldsFunc(list, func(c rune) bool { return c == ':' || c == ',' || c == ' ' || c == ';' })
	if len(words) == 0 {
		return nil, nil
	}
	var chosen, banned []uint16
	newer := 0
	for _, word := range words {
		if word, _, _ = strings.Cut(word, "@"); word == "" { // Go decides the order and the least strength (@STRENGTH, DEFAULT@SECLEVEL=2)
			continue
		}
		// The names of TLS 1.3 belong in tls-ciphersuites. OpenSSL skips them in this list, too.
		if isSuite13(word) {
			newer++
			continue
		}
		plain := strings.TrimLeft(word, "!-+")
		found, err := matching(plain)
		if err != nil {
			return nil, err
		}
		switch word[0] {
		case '!':
			banned = append(banned, found...)
			fallthrough
		case '-':
			chosen = slices.DeleteFunc(chosen, func(id uint16) bool { return slices.Contains(found, id) })
		case '+': // only changes the order
		default:
			for _, id := range found {
				if !slices.Contains(chosen, id) && !slices.Contains(banned, id) {
					chosen = append(chosen, id)
				}
			}
		}
	}
	if newer == len(words) {
		return []uint16{}, nil
	}
	if len(chosen) == 0 {
		return nil, fmt.Errorf("none of the ciphers in %q is offered here: there are %s", short(list), names())
	}
	return chosen, nil
}

// matching returns the suites that a name or word stands for.
func matching(word string) (found []uint16, err error) {
	upper := strings.ToUpper(word)
	wanted := strings.Split(upper, "+")
	for _, s := range suites() {
		has := func(w string) bool { return strings.Contains(s.words, " "+w+" ") }
		if s.name == upper || !slices.ContainsFunc(wanted, func(w string) bool { return !has(w) }) {
			found = append(found, s.id)
		}
	}
	if len(found) > 0 {
		return found, nil
	}
	for _, part := range strings.FieldsFunc(upper, func(c rune) bool { return c == '-' || c == '+' }) {
		if !known(part) {
			return nil, fmt.Errorf("there is no cipher %q: there are %s", short(word), names())
		}
	}
	return nil, nil
}

func known(word string) bool {
	if slices.Contains(strings.Fields(otherWords), word) {
		return true
	}
	return slices.ContainsFunc(suites(), func(s suite) bool { return strings.Contains(s.words, " "+word+" ") })
}

func names() string {
	var list []string
	for _, s := range suites() {
		list = append(list, s.name)
	}
	return strings.Join(list, ", ")
}

// short shortens a user's text for an error.
func short(s string) string {
	if len(s) > 64 {
		return s[:64] + "..."
	}
	return s
}

// suites13 returns the cipher suites of TLS 1.3 that Go has.
func suites13() []string {
	return []string{"TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305_SHA256"}
}

// isSuite13 reports whether a word names a cipher suite of TLS 1.3, here or in OpenSSL.
func isSuite13(word string) bool {
	word = strings.ToUpper(word)
	return slices.Contains(suites13(), word) || strings.HasPrefix(word, "TLS_AES_128_CCM")
}

// CheckSuites checks a list of TLS 1.3 cipher suites. The list must include every suite that Go
// supports, because Go does not let programs choose among them.
func CheckSuites(list string) error {
	words := strings.FieldsFunc(list, func(c rune) bool { return c == ':' || c == ',' || c == ' ' })
	if len(words) == 0 {
		return nil
	}
	all := suites13()
	for _, word := range words {
		if !isSuite13(word) {
			return fmt.Errorf("there is no cipher suite %q of TLS 1.3: there are %s", short(word), strings.Join(all, ", "))
		}
	}
	for _, name := range all {
		if !slices.ContainsFunc(words, func(word string) bool { return strings.EqualFold(word, name) }) {
			return fmt.Errorf("TLS 1.3 is offered with %s only, all of them: "+
				"leave this empty, or do without TLS 1.3 (tls-protocols TLSv1.2)",
				strings.Join(all, ", "))
		}
	}
	return nil
}

// ParseProtocols parses TLS versions with OpenSSL's names. An empty list means all safe versions.
func ParseProtocols(list string) (minVersion, maxVersion uint16, err error) {
	for _, word := range strings.Fields(strings.ToLower(list)) {
		version := uint16(0)
		switch word {
		case "tlsv1.2":
			version = tls.VersionTLS12
		case "tlsv1.3":
			version = tls.VersionTLS13
		case "tlsv1", "tlsv1.0", "tlsv1.1":
			return 0, 0, fmt.Errorf("%s is not safe any more and not offered: use TLSv1.2, TLSv1.3 or both", short(word))
		default:
			return 0, 0, fmt.Errorf("there is no protocol %q: use TLSv1.2, TLSv1.3 or both", short(word))
		}
		if minVersion == 0 || version < minVersion {
			minVersion = version
		}
		maxVersion = max(maxVersion, version)
	}
	if minVersion == 0 {
		return tls.VersionTLS12, tls.VersionTLS13, nil
	}
	return minVersion, maxVersion, nil
}
