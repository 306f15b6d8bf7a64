package queue

import (
	"errors"
	"regexp"
	"slices"

	"github.com/redis/go-redis/v9"
)

// passwordInAddress matches HOST:PORT,password=… and USER:PASSWORD@HOST, but no path of a socket.
var passwordInAddress = regexp.MustCompile(`(?i)[,;?&\s](password|passwd|pass|pwd)\s*=|^[\w-]*:.*@`)

var errPasswordInAddress = errors.New("the address of the client has a password in it: " +
	"give HOST:PORT as Addr and the password as Password, or use redis.ParseURL")

// checkAddresses refuses a connection string in place of an address. go-redis would repeat it, with
// its password, in every error and in its log.
func checkAddresses(client redis.UniversalClient) error {
	var addresses []string
	switch c := client.(type) {
	case *redis.Client:
		if c != nil {
			addresses = []string{c.Options().Addr}
		}
	case *redis.ClusterClient:
		if c != nil {
			addresses = c.Options().Addrs
		}
	}
	if slices.ContainsFunc(addresses, passwordInAddress.MatchString) {
		return errPasswordInAddress
	}
	return nil
}
