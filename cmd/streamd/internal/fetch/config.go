package fetch

import (
	"fmt"
	"slices"
	"strings"

	"github.com/streamd/streamd/server/backup"
	"github.com/streamd/streamd/server/settings"
)

// fetchConfig asks for the users and settings with the ordinary commands that show them. So the
// permission +xbackup alone reveals no password hashes.
func (r *Backup) fetchConfig() (c backup.Config, err error) {
	explain := func(err error) error {
		return fmt.Errorf("%w. Users and settings need the permissions +acl|list +config|get; "+
			"--backup-users no leaves them out", err)
	}
	users, err := r.Do("ACL", "LIST")
	if err != nil {
		return c, explain(err)
	}
	for _, line := range users.Elems {
		c.Users = append(c.Users, strings.TrimPrefix(string(line.Text), "user "))
	}
	request := []string{"CONFIG", "GET"}
	for _, row := range settings.New().Rows() {
		if !row.Secret() {
			request = append(request, row.Name)
		}
	}
	values, err := r.Do(request...)
	if err != nil {
		return c, explain(err)
	}
	c.Settings = map[string]string{}
	for pair := range slices.Chunk(values.Elems, 2) {
		if row := settings.Find(string(pair[0].Text)); row != nil && len(pair) == 2 && row.BackedUp(string(pair[1].Text)) {
			c.Settings[row.Name] = string(pair[1].Text)
		}
	}
	return c, nil
}
