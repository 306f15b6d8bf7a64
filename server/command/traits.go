package command

import "github.com/streamd/streamd/resp"

// Traits are properties of a command that the gate needs, in addition to the Flags that COMMAND
// INFO shows.
type Traits uint16

const (
	// AnyConnection means that another node may carry out the command for the client, on a
	// connection from this node. OwnConnection means that the command must run on the client's own
	// connection. Each command about connections has one of them.
	AnyConnection Traits = 1 << iota
	OwnConnection
	// Subscriber allows the command on RESP2 connections that are subscribed to something.
	Subscriber
	// Pushes means that from this command on, a command may get more or fewer than one reply.
	Pushes
	// Publishes means that the command sends messages. It counts as a write while writes are paused
	// or refused.
	Publishes
	// NeverQueued means that the command runs at once, even inside MULTI.
	NeverQueued
	// Independent means that the command affects only its own reply, so it may run before earlier
	// commands that other nodes carry out.
	Independent
	// ChecksLog means that the command is refused, like a write, while the log cannot be written.
	ChecksLog
	// Debugs means that enable-debug-command decides whether the command is allowed. It is never
	// allowed while data is loaded.
	Debugs
	// NamesClient means that the command names a client by its id. On another node the same id
	// means a different client.
	NamesClient
	// Selects means that the command changes the connection's database.
	Selects
	// KeepsCaching means that CLIENT CACHING stays in force for the next command.
	KeepsCaching
	// Quick means that the command is timed like one with the flag Fast, which Redis does not give
	// it. The slow log may miss such a command, so its time must not grow with the size of a value.
	Quick
	// NamesStray means that the command renames a key that lies in a wrong shard.
	NamesStray
	// Remedy means that the command shows or removes what causes timed work in a stream. It waits
	// only briefly for that work.
	Remedy
	// Appends means that the command adds an entry to a stream. It waits for timed work that reads
	// the disk only if that work affects the new entry.
	Appends
)

// Has reports whether t includes all traits in all.
func (t Traits) Has(all Traits) bool { return t&all == all }

// AtReserve says whether stream-disk-reserve refuses a command. Workers must be able to start and
// to drain their queues, because that frees the disk.
type AtReserve uint8

const (
	// ReserveRefuses is for commands that add data.
	ReserveRefuses AtReserve = iota
	// ReserveLends lets a command run until half of the reserve is used up.
	ReserveLends
	// ReserveAdmits is for commands that write only a few bytes.
	ReserveAdmits
	// ReserveAcks is for acknowledgements. A transaction with one counts as ReserveLends.
	ReserveAcks
)

// connected reports whether a row must have AnyConnection or OwnConnection.
func (s *Spec) connected() bool {
	return !s.Container && (s.Cats&CatConnection != 0 || s.Flags&PubSub != 0 || s.Session != nil)
}

// Audit says how the server's log shows a command that affects security, or that attackers use to
// take over Redis servers. Refusals are always logged.
type Audit struct {
	// Changes reports whether the command changed the protection of the server, or erased data or
	// traces; nil: it never does.
	Changes func(args [][]byte) bool
	// Exports reports whether the command gives out all data; nil: it never does.
	Exports func(args [][]byte) bool
	// Plain reports whether args[at] is safe to log, for at > 2. If Plain is nil, every such
	// argument may be a secret.
	Plain func(args [][]byte, at int) bool
	// NoNames means that the command names no users, keys or hosts. Its arguments are logged even
	// with hide-user-data-from-log.
	NoNames bool
}

var hidden = []byte("(redacted)")

// Redacted returns args as MONITOR and the slow log show them. If an argument has to be hidden,
// args is first copied into the buffer room.
func (s *Spec) Redacted(args, room [][]byte) [][]byte {
	if s.Secrets == nil {
		return args
	}
	shown := args
	s.Secrets(args, func(at int) {
		if len(room) == 0 {
			room = append(room, args...)
			shown = room
		}
		shown[at] = hidden
	})
	return shown
}

// SecretsFrom returns a function that hides all arguments from index first on.
func SecretsFrom(first int) func(args [][]byte, hide func(at int)) {
	return func(args [][]byte, hide func(at int)) {
		for i := first; i < len(args); i++ {
			hide(i)
		}
	}
}

// migrateSecrets hides the user and password for the other server.
func migrateSecrets(args [][]byte, hide func(at int)) {
	for i := 6; i+1 < len(args) && !resp.Is(args[i], "KEYS"); i++ {
		switch {
		case resp.Is(args[i], "AUTH"):
			hide(i + 1)
			i++
		case resp.Is(args[i], "AUTH2"):
			hide(i + 1)
			hide(min(i+2, len(args)-1))
			i += 2
		}
	}
}
