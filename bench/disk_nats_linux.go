package bench

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"time"
)

// natsLaunch starts nats-server with JetStream and its defaults, on the data in dir.
func natsLaunch(path, dir string, extra ...string) Launch {
	return Launch{Program: Program{Name: "NATS", Path: path}, Dir: dir, foreign: func(port int, dir string) []string {
		return append([]string{"-js", "-sd", dir, "-a", "127.0.0.1", "-p", strconv.Itoa(port)}, extra...)
	}}
}

// natsOrders is an orderClient of a JetStream stream in files, with a pull consumer.
type natsOrders struct {
	conn                net.Conn
	r                   *bufio.Reader
	inbox               string
	out, reply, payload []byte // reply and payload are those of the last message
	timeout             time.Duration
	awaitAcks           bool
}

func natsBroker(addr string) orderBroker {
	return func() (orderClient, error) { return dialNATS(addr, false) }
}

func dialNATS(addr string, awaitAcks bool) (*natsOrders, error) {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return nil, err
	}
	_, port, _ := net.SplitHostPort(conn.LocalAddr().String())
	c := &natsOrders{
		conn:      conn,
		r:         bufio.NewReaderSize(conn, 256<<10),
		inbox:     "_INBOX." + port,
		timeout:   adminTimeout,
		awaitAcks: awaitAcks,
	}
	c.out = fmt.Appendf(nil, "CONNECT {\"verbose\":false}\r\nSUB %s 1\r\n", c.inbox)
	return c, nil
}

// close waits for an answer first, so that the server reads the last acknowledgements.
func (c *natsOrders) close() {
	_ = c.call("INFO", "")
	_ = c.conn.Close()
}

func (c *natsOrders) publish(subject, payload string) {
	for _, text := range [...]string{"PUB ", subject, " ", c.inbox, " "} {
		c.out = append(c.out, text...)
	}
	c.out = append(strconv.AppendInt(c.out, int64(len(payload)), 10), "\r\n"...)
	c.out = append(append(c.out, payload...), "\r\n"...)
}

// exchange sends the requests, and calls each after each of the next n messages.
func (c *natsOrders) exchange(n int, each func() error) error {
	_ = c.conn.SetDeadline(time.Now().Add(c.timeout))
	_, err := c.conn.Write(c.out)
	for c.out = c.out[:0]; err == nil && n > 0; n-- {
		if err = c.next(); err == nil {
			err = each()
		}
	}
	return err
}

// next reads a message: MSG subject sid [reply] size, and the payload.
func (c *natsOrders) next() error {
	for {
		line, err := c.r.ReadSlice('\n')
		line = bytes.TrimSpace(line)
		switch {
		case err != nil:
			return err
		case string(line) == "PING":
			c.out = append(c.out, "PONG\r\n"...)
			continue
		case bytes.HasPrefix(line, []byte("INFO ")):
			continue
		}
		end := bytes.LastIndexByte(line, ' ')
		size, err := strconv.ParseUint(string(line[end+1:]), 10, 24)
		if err != nil || !bytes.HasPrefix(line, []byte("MSG ")) {
			return fmt.Errorf("NATS says %q", line)
		}
		c.reply = append(c.reply[:0], line[bytes.LastIndexByte(line[:end], ' ')+1:end]...)
		c.payload = slices.Grow(c.payload[:0], int(size)+2)[:size+2]
		_, err = io.ReadFull(c.r, c.payload)
		return err
	}
}

func (c *natsOrders) succeeded() error {
	if bytes.Contains(c.payload, []byte(`"error":`)) {
		return fmt.Errorf("NATS answers %s", c.payload)
	}
	return nil
}

// call sends a request to the API of JetStream.
func (c *natsOrders) call(method, request string) error {
	c.publish("$JS.API."+method, request)
	return c.exchange(1, c.succeeded)
}

func (c *natsOrders) create() error {
	if err := c.call("STREAM.CREATE.orders", `{"name":"orders","storage":"file"}`); err != nil {
		return err
	}
	return c.call("CONSUMER.CREATE.orders.g", natsConsumer)
}

const natsConsumer = `{"stream_name":"orders","config":{"durable_name":"g","ack_policy":"explicit","max_ack_pending":-1}}`

func (c *natsOrders) add(orders []string) error {
	for _, order := range orders {
		c.publish(ordersKey, order)
	}
	return c.exchange(len(orders), c.succeeded)
}

// take waits for the acknowledgements only if awaitAcks is set. Otherwise they are sent with the
// next request.
func (c *natsOrders) take(n int) error {
	c.publish("$JS.API.CONSUMER.MSG.NEXT.orders.g", strconv.Itoa(n))
	err := c.exchange(n, func() error {
		if !bytes.HasPrefix(c.reply, []byte("$JS.ACK.")) {
			return errors.New("NATS has ended a read early")
		}
		if c.awaitAcks {
			c.publish(string(c.reply), "")
			return nil
		}
		c.out = append(append(append(c.out, "PUB "...), c.reply...), " 0\r\n\r\n"...)
		return nil
	})
	if err != nil || !c.awaitAcks {
		return err
	}
	return c.exchange(n, c.succeeded)
}

func (c *natsOrders) drained() error {
	for began := time.Now(); time.Since(began) < adminTimeout; time.Sleep(wholeEvery) {
		err := c.call("CONSUMER.INFO.orders.g", "")
		if err != nil || bytes.Contains(c.payload, []byte(`"num_pending":0`)) &&
			bytes.Contains(c.payload, []byte(`"num_ack_pending":0`)) {
			return err
		}
	}
	return fmt.Errorf("NATS still has undelivered or unacknowledged messages: %s", c.payload)
}
