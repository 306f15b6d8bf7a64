package connect

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"regexp"
	"strconv"
	"strings"
)

const defaultPort = "6379"

// Address names a server. A URL may add a login and a database.
type Address struct {
	Network, Addr  string // as net.Dial takes them
	User, Password string
	DB             int
	TLS            bool
}

// ParseAddress reads HOST:PORT, HOST, the path of a socket, or a URL with the scheme redis, rediss
// or unix. Its errors never show a password.
func ParseAddress(text string) (Address, error) {
	switch {
	case PasswordAt(withoutLogin(text)) >= 0:
		return Address{}, errConnectionString
	case strings.Contains(text, "://"):
		return parseURL(text)
	case strings.HasPrefix(text, "/"), strings.HasPrefix(text, "."):
		return Address{Network: "unix", Addr: text}, nil
	case strings.Contains(text, "@"):
		return Address{}, errors.New("an address with a login must begin with redis:// or rediss://")
	}
	if _, port, _ := net.SplitHostPort(text); port != "" {
		if _, err := net.LookupPort("tcp", port); err == nil {
			return Address{Network: "tcp", Addr: text}, nil
		}
	} else if ip, err := netip.ParseAddr(strings.Trim(text, "[]")); err == nil {
		return Address{Network: "tcp", Addr: net.JoinHostPort(ip.String(), defaultPort)}, nil
	}
	a, err := parseURL("redis://" + text)
	if err != nil || strings.Trim(text, "0123456789") == "" {
		return Address{}, fmt.Errorf("%q is not an address: give HOST:PORT or a redis:// URL", harmlessPart(text))
	}
	return a, nil
}

var errConnectionString = errors.New("the address has a password as an option: " +
	"write redis://:PASSWORD@HOST:PORT, or rediss:// for TLS")

var (
	urlLogin         = regexp.MustCompile(`^\w+://[^,;?:]*:[^/?]*@`)
	optionsAfterPort = regexp.MustCompile(`^\w+://[^:]+:\d+[,;]`)
)

// withoutLogin removes the login of a URL, whose password may look like an option.
func withoutLogin(text string) string {
	if optionsAfterPort.MatchString(text) {
		return text
	}
	return urlLogin.ReplaceAllString(text, "")
}

var hostAndPort = regexp.MustCompile(`^[\w.-]*(:\d+\b|:\w{0,4}$)?`)

// harmlessPart cuts a wrong address after its port, because the rest may be a password.
func harmlessPart(text string) string {
	if part := hostAndPort.FindString(text); part != text {
		return part + "…"
	}
	return text
}

var errURL = errors.New("the URL must have the form redis://USER:PASSWORD@HOST:PORT/DB (in a password, " +
	"write / ? # % as %2F %3F %23 %25)")

func parseURL(text string) (Address, error) {
	u, err := url.Parse(text)
	if err != nil || u.Fragment != "" || strings.Contains(u.RawQuery, "@") {
		return Address{}, errURL
	}
	host := net.JoinHostPort(cmp.Or(u.Hostname(), "127.0.0.1"), cmp.Or(u.Port(), defaultPort))
	if strings.ContainsAny(host, ",;=") {
		return Address{}, errURL // a lookup would send the options to the name server
	}
	a, db := Address{Network: "tcp", Addr: host}, strings.Trim(u.Path, "/")
	switch u.Scheme {
	case "redis", "valkey":
	case "rediss", "valkeys":
		a.TLS = true
	case "unix":
		a.Network, a.Addr, db = "unix", u.Path, ""
	default:
		return Address{}, fmt.Errorf("a URL must begin with redis://, rediss:// or unix://, not with %s://", u.Scheme)
	}
	if password, both := u.User.Password(); both {
		a.User, a.Password = u.User.Username(), password
	} else {
		a.Password = u.User.Username() // as redis-cli reads it
	}
	for name, values := range u.Query() {
		if name != "db" {
			return Address{}, fmt.Errorf("the URL option %q is not supported: a URL takes only db, "+
				"so use flags for the rest", name)
		}
		db = values[0]
	}
	if a.DB, err = strconv.Atoi(cmp.Or(db, "0")); err != nil || a.DB < 0 {
		return Address{}, errURL
	}
	return a, nil
}
