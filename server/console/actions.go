package console

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/streamd/streamd/resp"
)

// action is a button.
type action struct {
	label string
	// words returns the command. It is also called without what the user types or selects, to
	// find out whether the user may press the button.
	words func(f form) ([]string, error)
	// warns returns the warning that the user must confirm before the command is sent. It is nil if
	// the action can be undone.
	warns func(f form) string
	done  func(f form, reply resp.Value) string
	// edited is used instead of words when the form of an editor is sent.
	edited func(v *visit, f form) ([]string, error)
	input  input // what the user types, without an editor
	ifNull error // the failure that a null reply stands for
	// next returns a second command if the first one was not enough, else nil.
	next func(v *visit, f form) []string

	selects bool // the action needs at least one id
	counts  bool // the dead letters that match are counted first, see countLetters
	onNode  bool // the command goes to the node that the form names, not to the leader of a key
}

// form has the parameters of an action.
type form url.Values

func (f form) get(name string) string   { return unescape(url.Values(f).Get(name)) }
func (f form) typed(name string) string { return strings.TrimSpace(url.Values(f).Get(name)) }
func (f form) key() string              { return f.get("key") }
func (f form) group() string            { return f.get("group") }

// name returns a parameter for use in a sentence.
func (f form) name(param string) string { return "“" + cut(f.get(param), nameBytes) + "”" }

func (f form) ids() []string {
	if len(f["id"]) == 0 {
		return []string{"0-0"}
	}
	return f["id"]
}

// idsBlock returns the words IDS numids id ….
func (f form) idsBlock() []string {
	return append([]string{"IDS", strconv.Itoa(len(f.ids()))}, f.ids()...)
}

func (f form) many(noun string) string { return counted(int64(len(f.ids())), noun) }

// fixed returns the words function of a command that cannot fail to be built.
func fixed(words func(f form) []string) func(form) ([]string, error) {
	return func(f form) ([]string, error) { return words(f), nil }
}

// withTyped returns the words function of a command that ends with words that the user types as
// in redis-cli.
func withTyped(first func(f form) []string) func(form) ([]string, error) {
	return func(f form) ([]string, error) {
		if f["words"] == nil {
			return append(first(f), "f", "v"), nil
		}
		words, err := resp.SplitWords([]byte(strings.Join(strings.FieldsFunc(f.typed("words"),
			func(r rune) bool { return r == '\r' || r == '\n' }), " ")))
		if err != nil {
			return nil, errors.New(`a quote is not closed, or no blank follows it. Put JSON in single quotes: data '{"order":4711}'`)
		}
		return append(first(f), words...), nil
	}
}

func says(text string) func(form, resp.Value) string {
	return func(form, resp.Value) string { return text }
}

// reports returns a done function for a command that answers a number.
func reports(format, noun string) func(form, resp.Value) string {
	return func(_ form, reply resp.Value) string { return fmt.Sprintf(format, counted(intOf(reply), noun)) }
}

// sentBack reports the result of XREDRIVE for a number of dead letters.
func sentBack(wanted int64, reply resp.Value) string {
	if n := intOf(reply); n < wanted {
		return fmt.Sprintf("Sent back %s of %s. The others are gone, or their stream or group is, "+
			"or the stream is full: open one to see why.", grouped(n), counted(wanted, "dead letter"))
	}
	return "Sent back " + counted(wanted, "dead letter") + "."
}

func delayed(text string) func(form, resp.Value) string {
	return func(_ form, reply resp.Value) string {
		if reply.IsNull() {
			return "Nothing was changed: the message is no longer delayed."
		}
		return text
	}
}

func setOption(f form) []string {
	option, value := f.typed("option"), cmp.Or(f.typed("value"), "default")
	if f["group"] != nil {
		return []string{"XGROUP", "CFGSET", f.key(), f.group(), option, value}
	}
	return []string{"XCFGSET", f.key(), option, value}
}

func setPaused(f form, value string) []string {
	return []string{"XGROUP", "CFGSET", f.key(), f.group(), "PAUSED", value}
}

// overridePause returns the command that resumes a group if a policy may still pause it. That is
// the last resort, because the group then ignores later policies too.
func overridePause(v *visit, f form) []string {
	if textOf(named(v.askIfAllowed(f.key(), "XGROUP", "CFGGET", f.key(), f.group()), "PAUSED")) == "no" {
		return nil
	}
	return setPaused(f, "no")
}

// actions has all buttons by their names.
var actions = map[string]*action{
	"pause": {
		label: "Pause", words: fixed(func(f form) []string { return setPaused(f, "yes") }),
		done: says("Paused. Workers finish the messages that they have, and get no more."),
	},
	"resume": {
		label: "Resume", words: fixed(func(f form) []string { return setPaused(f, "default") }),
		next: overridePause,
		done: says("Workers get messages again."),
	},
	"option": {
		input: input{"value", "The value of the option"},
		label: "Change",
		words: fixed(setOption),
		done:  says("The option is changed."),
		warns: func(f form) string {
			return "The new value of " + f.typed("option") + " holds at once, also for the messages that are there. " +
				"Messages that it removes or skips do not come back."
		},
	},
	"trim": {
		input: input{"keep", "Keep the newest"},
		label: "Trim", words: fixed(func(f form) []string { return []string{"XTRIM", f.key(), "MAXLEN", f.typed("keep")} }),
		warns: func(f form) string {
			return "This deletes all but the newest " + f.typed("keep") + " messages of " + f.name("key") + ". " +
				"All groups lose them, even if they are unread or pending."
		},
		done: reports("Deleted %s.", "message"),
	},
	"delete-stream": {
		label: "Delete the stream", words: fixed(func(f form) []string { return []string{"DEL", f.key()} }),
		warns: func(f form) string {
			return "This deletes " + f.name("key") + " with all its messages, groups and schedules."
		},
		done: reports("Deleted %s.", "stream"),
	},
	"delete-group": {
		label: "Delete the group", words: fixed(func(f form) []string { return []string{"XGROUP", "DESTROY", f.key(), f.group()} }),
		warns: func(f form) string {
			return "This deletes the group " + f.name("group") + " with its position, consumers and pending messages."
		},
		done: reports("Deleted %s.", "group"),
	},
	"add": {
		label: "Add", edited: addWords, words: fixed(func(f form) []string { return []string{"XADD", f.key(), "*", "f", "v"} }),
		done: func(_ form, reply resp.Value) string { return "Added the message " + textOf(reply) + "." },
	},
	"correct": {
		label: "Correct and send back", edited: correctWords, ifNull: errNoLetter,
		words: fixed(func(f form) []string { return []string{"XCORRECT", f.key(), f.get("id"), "SET", "f", "v"} }),
		done: func(_ form, reply resp.Value) string {
			return "Sent back the corrected message as " + textOf(reply) + ". No other group gets it."
		},
	},
	"delete": {
		label: "Delete", selects: true, words: fixed(func(f form) []string { return append([]string{"XDEL", f.key()}, f.ids()...) }),
		warns: func(f form) string {
			return "This deletes " + f.many("message") + " of " + f.name("key") + ". " +
				"All groups lose a deleted message, even if it is unread or pending."
		},
		done: reports("Deleted %s.", "message"),
	},
	"give-back": {
		label: "Give back", selects: true,
		words: fixed(func(f form) []string { return append([]string{"XNACK", f.key(), f.group(), "SILENT"}, f.idsBlock()...) }),
		done:  reports("Gave back %s. The delivery does not count.", "message"),
	},
	"give-up": {
		label: "Make it a dead letter", selects: true,
		words: fixed(func(f form) []string { return append([]string{"XNACK", f.key(), f.group(), "FATAL"}, f.idsBlock()...) }),
		done:  reports("Gave up %s.", "message"),
	},
	"acknowledge": {
		label: "Acknowledge", selects: true, words: fixed(func(f form) []string {
			return append([]string{"XACK", f.key(), f.group()}, f.ids()...)
		}),
		warns: func(f form) string {
			return "The group " + f.name("group") + " will be done with " + f.many("message") + ": no worker gets them again."
		},
		done: reports("Acknowledged %s.", "message"),
	},
	"position": {
		input: input{"to", "Read on after"},
		label: "Move the position",
		words: fixed(func(f form) []string {
			return []string{"XGROUP", "SETID", f.key(), f.group(), f.typed("to")}
		}),
		warns: func(f form) string {
			return "The group " + f.name("group") + " will read on after " + f.typed("to") +
				". It skips unread messages up to there, and gets later ones again."
		},
		done: says("The position is moved."),
	},
	"remove-consumer": {
		label: "Remove",
		words: fixed(func(f form) []string {
			return []string{"XGROUP", "DELCONSUMER", f.key(), f.group(), f.get("consumer")}
		}),
		warns: func(f form) string {
			return "This removes the consumer " + f.name("consumer") +
				". Give its messages back first: the group may lose those that it holds."
		},
		done: reports("Removed the consumer, which held %s.", "message"),
	},
	"send-back": {
		label: "Send back", selects: true, words: fixed(func(f form) []string {
			return append([]string{"XREDRIVE", f.key()}, f.idsBlock()...)
		}),
		warns: func(f form) string {
			return "This sends back " + f.many("dead letter") + ", each to the group that it came from."
		},
		done: func(f form, reply resp.Value) string { return sentBack(int64(len(f.ids())), reply) },
	},
	"send-back-all": {
		label: "Send back all", counts: true,
		words: fixed(func(f form) []string {
			return slices.Concat([]string{"XREDRIVE", f.key()}, choosers(f), []string{"COUNT", strconv.FormatInt(f.count(), 10)})
		}),
		warns: func(f form) string {
			return "This sends back " + counted(f.count(), "dead letter") + ", each to the group that it came from."
		},
		done: func(f form, reply resp.Value) string { return sentBack(f.count(), reply) },
	},
	"run-now": {
		label: "Run now", selects: true, words: fixed(func(f form) []string { return []string{"XDELAY", f.key(), f.ids()[0], "0"} }),
		warns: func(f form) string { return "This adds the delayed message to " + f.name("key") + " now." },
		done:  delayed("The message is added now."),
	},
	"delay": {
		input: input{"by", "New delay, such as 10m"},
		label: "Change", selects: true, words: fixed(func(f form) []string {
			return []string{"XDELAY", f.key(), f.ids()[0], f.typed("by")}
		}),
		done: delayed("The message has its new time."),
	},
	"cancel": {
		label: "Cancel", selects: true, words: fixed(func(f form) []string { return []string{"XDEL", f.key(), f.ids()[0]} }),
		warns: func(f form) string { return "This deletes the delayed message of " + f.name("key") + "." },
		done:  reports("Cancelled %s.", "message"),
	},
	"run-schedule": {
		label: "Run now", words: fixed(func(f form) []string { return []string{"XSCHEDULE", "RUN", f.key(), f.get("name")} }),
		warns: func(f form) string {
			return "This adds the message of " + f.name("name") + " now. The next run stays as it is."
		},
		done: func(_ form, reply resp.Value) string { return "Added the message " + textOf(reply) + "." },
	},
	"set-schedule": {
		input: input{"words", "When it runs, and after the star the fields of its message"},
		label: "Change", words: withTyped(func(f form) []string { return []string{"XSCHEDULE", "SET", f.key(), f.get("name")} }),
		done: says("The schedule is changed."),
	},
	"cancel-schedule": {
		label: "Cancel", words: fixed(func(f form) []string { return []string{"XSCHEDULE", "DEL", f.key(), f.get("name")} }),
		warns: func(f form) string {
			return "This deletes the schedule " + f.name("name") + " with all its runs to come."
		},
		done: reports("Cancelled %s.", "schedule"),
	},
	"lead": {
		label: "Hand over", onNode: true, words: fixed(func(f form) []string {
			return []string{"CLUSTER", "TRANSFER", f.get("to"), f.get("shard")}
		}),
		done: says("The leadership is handed over."),
	},
	"end-client": {
		label: "End", onNode: true, words: fixed(func(f form) []string { return []string{"CLIENT", "KILL", "ID", f.get("client")} }),
		warns: func(f form) string {
			return "This closes the connection of client " + f.get("client") + ". Most clients connect again by themselves."
		},
		done: reports("Ended %s.", "client"),
	},
}

// count returns the number of dead letters that the user has agreed to send back.
func (f form) count() int64 {
	n, _ := strconv.ParseInt(f.typed("count"), 10, 64)
	return n
}
