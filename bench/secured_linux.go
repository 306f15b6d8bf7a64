package bench

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"time"
)

// The user of securedJobs may use only the commands of streams, and only the key of the orders.
const (
	securedUser     = "worker"
	securedPassword = "only-for-the-benchmark"
)

// securedJobs runs jobs on a server of each program, over TLS and as an ACL user. Its clients add,
// read and acknowledge batch jobs at a time.
func securedJobs(conns, batch int) measurement {
	return func(r *summaryRun) ([][]Result, error) {
		r.release()
		file := filepath.Join(r.host.dir, "server.pem")
		config, err := writeCertificate(file)
		if err != nil {
			return nil, fmt.Errorf("make a certificate: %w", err)
		}
		return r.rounds(len(r.programs), func(at int) (Result, error) {
			r.show(Progress{Target: r.programs[at].Name, Phase: phaseMeasure})
			return r.runSecured(r.programs[at], file, config, r.sized(appending(conns, batch)))
		})
	}
}

// runSecured runs jobs on a new server whose certificate and key are in file.
func (r *summaryRun) runSecured(p Program, file string, config *tls.Config, spec Spec) (Result, error) {
	port, err := freePort()
	if err != nil {
		return Result{}, err
	}
	server, err := r.host.Start(r.ctx, Launch{Program: p, Durability: EverySec, Extra: []string{
		"--tls-port", strconv.Itoa(port), "--tls-cert-file", file, "--tls-key-file", file, "--tls-auth-clients", "no",
	}})
	if err != nil {
		return Result{}, err
	}
	defer server.Stop()
	err = asked(server, func(a *admin) error {
		_, err := a.do("ACL", "SETUSER", securedUser, "on", ">"+securedPassword, "~"+ordersKey, "+@stream")
		return err
	})
	if err != nil {
		return Result{}, err
	}
	dial := securedBroker(fmt.Sprintf("127.0.0.1:%d", port), config)
	if err := dial.with(orderClient.create); err != nil {
		return Result{}, err
	}
	return dial.closedLoop(r.ctx, spec, true)
}

func securedBroker(addr string, config *tls.Config) orderBroker {
	return func() (orderClient, error) {
		conn, err := tls.Dial("tcp", addr, config)
		if err != nil {
			return nil, err
		}
		c := streamOrders{newPipe(conn), ordersKey}
		c.ask('+', -1, "AUTH", securedUser, securedPassword)
		if err := c.flush(); err != nil {
			c.close()
			return nil, err
		}
		return c, nil
	}
}

// writeCertificate writes a self-signed certificate for loopback and its key into one file. It
// returns the configuration of a client that trusts it.
func writeCertificate(file string) (*tls.Config, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{NotAfter: time.Now().AddDate(0, 0, 1), IPAddresses: []net.IP{{127, 0, 0, 1}}}
	template.Subject.CommonName = "streamd bench"
	cert, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		return nil, err
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, err
	}
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert})
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(text)
	text = append(text, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})...)
	return &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS13}, os.WriteFile(file, text, 0o600)
}
