package connect

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/streamd/streamd/resp"
)

// Fields has the values of a reply by their names.
type Fields map[string]string

// ParseInfo reads a reply to INFO.
func ParseInfo(v resp.Value) Fields {
	all := Fields{}
	for line := range strings.Lines(string(v.Text)) {
		if name, value, ok := strings.Cut(strings.TrimRight(line, "\r\n"), ":"); ok {
			all[name] = value
		}
	}
	return all
}

// Pairs reads an array of names and values.
func Pairs(v resp.Value) Fields {
	all := Fields{}
	for i := 0; i+1 < len(v.Elems); i += 2 {
		all[string(v.Elems[i].Text)] = string(v.Elems[i+1].Text)
	}
	return all
}

// Members reads an array of names and values of any type. It turns the names into lower case.
func Members(v resp.Value) map[string]resp.Value {
	all := map[string]resp.Value{}
	for i := 0; i+1 < len(v.Elems); i += 2 {
		all[strings.ToLower(string(v.Elems[i].Text))] = v.Elems[i+1]
	}
	return all
}

// Int returns a value, 0 if it is missing or no number.
func (f Fields) Int(name string) int64 {
	n, _ := strconv.ParseInt(f[name], 10, 64)
	return n
}

// Databases returns the databases that INFO keyspace lists, in order.
func (f Fields) Databases() (all []int) {
	for name := range f {
		if db, err := strconv.Atoi(strings.TrimPrefix(name, "db")); err == nil {
			all = append(all, db)
		}
	}
	slices.Sort(all)
	return all
}

// Info returns the fields of sections of INFO.
func (c *Conn) Info(sections ...string) (Fields, error) {
	v, err := c.Do(append([]string{"INFO"}, sections...)...)
	return ParseInfo(v), err
}

// Select selects a database.
func (c *Conn) Select(db int) (err error) {
	if c.DB != db {
		if _, err = c.Do("SELECT", strconv.Itoa(db)); err == nil {
			c.DB = db
		}
	}
	return err
}

// Scan visits the keys of a database that SCAN lists with these options, some at a time.
func (c *Conn) Scan(db int, options []string, visit func(keys [][]byte) error) error {
	for cursor := "0"; ; {
		if err := c.Select(db); err != nil {
			return err
		}
		v, err := c.Do(append([]string{"SCAN", cursor}, options...)...)
		if err != nil {
			return err
		} else if len(v.Elems) != 2 {
			return fmt.Errorf("%s: SCAN: %w", c.Addr, resp.ErrReply)
		}
		var keys [][]byte
		for _, key := range v.Elems[1].Elems {
			keys = append(keys, key.Text)
		}
		if len(keys) > 0 {
			err = visit(keys)
		}
		if cursor = string(v.Elems[0].Text); cursor == "0" || err != nil {
			return err
		}
	}
}
