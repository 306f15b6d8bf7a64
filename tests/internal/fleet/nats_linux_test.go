package fleet

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/streamd/streamd/tests/suite"
)

// natsBroker has a stream in files and a pull consumer for each queue.
type natsBroker struct {
	leaders   []string                  // the address of each queue's leader
	producers map[string]chan *natsConn // idle connections, by address
}

func startNATS(t *testing.T, path string, nodes int, l load) (broker, servers) {
	config := filepath.Join(t.TempDir(), "nats.conf")
	check(t, os.WriteFile(config, []byte("jetstream { sync_interval: always }"), 0o600))
	var routes []string
	for range nodes {
		routes = append(routes, "nats://"+loopback+":"+freePort(t))
	}
	var all servers
	b := natsBroker{leaders: make([]string, l.queues), producers: map[string]chan *natsConn{}}
	for i, route := range routes {
		args := []string{"-c", config, "-js", "-sd", dataDir(t), "-a", loopback, "-n", strconv.Itoa(i)}
		if nodes > 1 {
			args = append(args, "--cluster_name", "fleet", "--cluster", route, "--routes", strings.Join(routes, ","))
		}
		all = append(all, start(t, path, args...))
		idle := make(chan *natsConn, l.queues)
		for range cap(idle) {
			c, err := dialNATS(all[i].Addr, suite.Timeout)
			check(t, err)
			t.Cleanup(c.close)
			idle <- c
		}
		b.producers[all[i].Addr] = idle
	}
	until(t, func() error {
		var creating sync.WaitGroup
		errs := make([]error, l.queues)
		for q, leader := range b.leaders {
			if leader == "" {
				creating.Go(func() { b.leaders[q], errs[q] = createNATSQueue(all, q) })
			}
		}
		creating.Wait()
		return errors.Join(errs...)
	})
	return b, all
}

// createNATSQueue returns the address of the stream's leader. It moves the consumer's leader there,
// so that no request takes an extra hop.
func createNATSQueue(all servers, q int) (string, error) {
	c, err := dialNATS(all[0].Addr, time.Second) // a cluster without a leader does not answer
	if err != nil {
		return "", err
	}
	defer c.close()
	ensure := func(kind, name, config string) (natsAnswer, error) {
		if answer, err := c.call("$JS.API."+kind+".INFO."+name, "", ""); answer.Error == nil {
			return answer, err
		}
		return c.call("$JS.API."+kind+".CREATE."+name, "", config)
	}
	name := fmt.Sprint("jobs", q)
	stream, err := ensure("STREAM", name, fmt.Sprintf(`{"name":"%s","subjects":["%[1]s.>"],"storage":"file",
		"num_replicas":%d,"max_age":%d,"allow_msg_schedules":true}`, name, len(all), 24*time.Hour))
	if err != nil {
		return "", err
	}
	consumer, err := ensure("CONSUMER", name+"."+group, fmt.Sprintf(`{"stream_name":"%s","config":{
		"filter_subject":"%[1]s.ready","durable_name":%q,"ack_policy":"explicit","max_deliver":10}}`, name, group))
	if err != nil {
		return "", err
	}
	if len(all) == 1 {
		return all[0].Addr, nil
	}
	leader, err := strconv.Atoi(stream.Cluster.Leader)
	if err != nil {
		return "", err
	}
	if consumer.Cluster != stream.Cluster {
		placement := fmt.Sprintf(`{"placement":{"preferred":"%d"}}`, leader)
		_, err = c.call("$JS.API.CONSUMER.LEADER.STEPDOWN."+name+"."+group, "", placement)
		return "", errors.Join(err, fmt.Errorf("%s and its consumer have different leaders", name))
	}
	return all[leader].Addr, nil
}

func (b natsBroker) features() (delays, retries bool) { return true, true }

// call sends a request to the leader of a queue.
func (b natsBroker) call(q int, subject, headers, payload string) (natsAnswer, error) {
	idle := b.producers[b.leaders[q]]
	c := <-idle
	defer func() { idle <- c }()
	return c.call(subject, headers, payload)
}

func (b natsBroker) add(_ context.Context, q int, payload string, delay time.Duration) error {
	number := payload[:numberDigits]
	subject := fmt.Sprintf("jobs%d.ready", q)
	headers := "Nats-Msg-Id: " + number + "\r\n"
	if delay > 0 {
		due := time.Now().Add(delay).UTC().Format(time.RFC3339Nano)
		headers += "Nats-Schedule: @at " + due + "\r\nNats-Schedule-Target: " + subject + "\r\n"
		subject = fmt.Sprintf("jobs%d.delayed.%s", q, number)
	}
	_, err := b.call(q, subject, headers, payload)
	return err
}

func (b natsBroker) work(ctx context.Context, q, _ int, handle func(string) bool) error {
	c, err := dialNATS(b.leaders[q], suite.Timeout)
	if err != nil {
		return err
	}
	defer c.close()
	defer context.AfterFunc(ctx, c.close)()
	next := fmt.Sprintf("$JS.API.CONSUMER.MSG.NEXT.jobs%d.%s", q, group)
	pull := fmt.Sprintf(`{"batch":1,"expires":%d}`, blockTime)
	for {
		replyTo, payload, err := c.request(next, "", pull)
		if err != nil {
			return err
		}
		if !strings.HasPrefix(replyTo, "$JS.ACK.") { // the pull has expired
			continue
		}
		outcome := "+ACK"
		if !handle(payload) {
			outcome = fmt.Sprintf(`-NAK {"delay":%d}`, retryDelay)
		}
		if _, _, err := c.request(replyTo, "", outcome); err != nil {
			return err
		}
	}
}

func (b natsBroker) drained(_ context.Context, q int) error {
	info, err := b.call(q, fmt.Sprintf("$JS.API.CONSUMER.INFO.jobs%d.%s", q, group), "", "")
	if err == nil && info.Undelivered+info.Unacknowledged > 0 {
		return fmt.Errorf("queue %d is not drained: %+v", q, info)
	}
	return err
}

// natsConn is a minimal client with one request at a time.
type natsConn struct {
	conn    net.Conn
	r       *bufio.Reader
	inbox   string
	timeout time.Duration
}

// natsAnswer has the fields of JetStream's answers that the load needs.
type natsAnswer struct {
	Error          any
	Cluster        struct{ Leader string }
	Undelivered    int `json:"num_pending"`
	Unacknowledged int `json:"num_ack_pending"`
}

func dialNATS(addr string, timeout time.Duration) (*natsConn, error) {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return nil, err
	}
	inbox := fmt.Sprintf("_INBOX.%d-%d", conn.LocalAddr().(*net.TCPAddr).Port, conn.RemoteAddr().(*net.TCPAddr).Port)
	_, err = fmt.Fprintf(conn, "CONNECT {\"verbose\":false,\"headers\":true}\r\nSUB %s 1\r\n", inbox)
	return &natsConn{conn: conn, r: bufio.NewReader(conn), inbox: inbox, timeout: timeout}, err
}

func (c *natsConn) close() { _ = c.conn.Close() }

// call is request for an answer in JSON.
func (c *natsConn) call(subject, headers, payload string) (answer natsAnswer, err error) {
	_, text, err := c.request(subject, headers, payload)
	if err == nil {
		err = json.Unmarshal([]byte(text), &answer)
	}
	if answer.Error != nil {
		err = fmt.Errorf("%s: %s", subject, text)
	}
	return answer, err
}

// request publishes a message, and returns the next one of the inbox without its headers.
func (c *natsConn) request(subject, headers, payload string) (replyTo, answer string, err error) {
	head := "PUB " + subject + " " + c.inbox
	if headers != "" {
		headers = "NATS/1.0\r\n" + headers + "\r\n"
		head = fmt.Sprintf("H%s %d", head, len(headers))
	}
	_ = c.conn.SetDeadline(time.Now().Add(c.timeout))
	_, err = fmt.Fprintf(c.conn, "%s %d\r\n%s%s\r\n", head, len(headers)+len(payload), headers, payload)
	for err == nil {
		var line string
		line, err = c.r.ReadString('\n')
		switch words := strings.Fields(line); {
		case err != nil || words[0] == "INFO":
		case words[0] == "PING":
			_, err = io.WriteString(c.conn, "PONG\r\n")
		case words[0] == "MSG" || words[0] == "HMSG": // subject sid [reply] [size of headers] size
			size, _ := strconv.Atoi(words[len(words)-1])
			body := make([]byte, size+2)
			_, err = io.ReadFull(c.r, body)
			answer = string(body[:size])
			if words[0] == "HMSG" {
				_, answer, _ = strings.Cut(answer, "\r\n\r\n")
			}
			return words[3], answer, err
		default:
			err = fmt.Errorf("NATS says %q", line)
		}
	}
	return "", "", err
}
