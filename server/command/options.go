package command

import (
	"fmt"
	"strings"

	"github.com/streamd/streamd/internal/policy"
	"github.com/streamd/streamd/resp"
	"github.com/streamd/streamd/server/machine"
	"github.com/streamd/streamd/server/settings"
)

// Errors of options and policies.
const (
	errPolicyMatch       resp.Error = "ERR a policy needs MATCH with a pattern of keys, such as MATCH jobs:*"
	errPolicyName        resp.Error = "ERR a policy needs a name"
	errPolicyGroup       resp.Error = "ERR GROUP takes a pattern of groups, such as GROUP workers*"
	errPolicyEmpty       resp.Error = "ERR a policy needs an option and its value, such as MAXLEN 1000"
	errPolicyTwice       resp.Error = "ERR MATCH and GROUP can be given once"
	errGroupEmpty        resp.Error = "ERR give an option and its value, such as VISIBILITY 30s"
	errPolicyDeadLetters resp.Error = "ERR a stream cannot be its own DLQ: DLQ {*}:dead names another one for each"
)

const setOptions = "option value [option value ...]"

// optionRows are the commands about the options of streams and groups. Redis does not have them.
func optionRows() []Spec {
	rows := []Spec{
		{
			Name:    "xcfgget",
			Arity:   2,
			Flags:   ReadOnly | Fast,
			Traits:  Remedy,
			Keys:    keyAt(1, KeyRO),
			Args:    "key",
			Summary: "Shows the options in force for a stream, and its counters.",
			Parse:   parseKey(machine.XCfgGet),
		},
		{
			Name:       "xgroup|cfgset",
			Arity:      -4,
			Flags:      Write,
			Traits:     Remedy,
			Keys:       keyAt(2, KeyRW|KeyUpdate),
			Args:       "key group " + optionGrammar(policy.OfGroups),
			Summary:    "Sets options of a group.",
			Parse:      parseXGroupCfgSet,
			OptionKeys: deadLetterKeys(parseXGroupCfgSet),
		},
		{
			Name:    "xgroup|cfgget",
			Arity:   4,
			Flags:   ReadOnly,
			Traits:  Remedy,
			Keys:    keyAt(2, KeyRO),
			Args:    "key group",
			Summary: "Shows the options in force for a group, and its counters.",
			Parse:   parseXGroupCfgGet,
		},
		ContainerRow("xpolicy", "", "Manages policies: options for all streams and groups whose names match."),
		{
			Name:       "xpolicy|set",
			Arity:      -4,
			Flags:      Write,
			Cats:       CatAdmin | CatDangerous,
			Args:       "name MATCH key-pattern [GROUP group-pattern] " + setOptions,
			Summary:    "Sets options for streams and groups whose names match, future ones too.",
			Complexity: "O(N) for N keys",
			Parse:      parseXPolicySet,
			KeySets:    policyKeys,
			Cluster:    setClusterPolicy,
		},
		{
			Name:       "xpolicy|del",
			Arity:      3,
			Flags:      Write,
			Cats:       CatAdmin | CatDangerous,
			Args:       "name",
			Summary:    "Deletes a policy.",
			Complexity: "O(N) for N keys",
			Parse:      parseXPolicyDel,
			Cluster:    deleteClusterPolicy,
		},
		{
			Name:       "xpolicy|list",
			Arity:      2,
			Flags:      ReadOnly,
			Summary:    "Lists the policies whose keys the user may read.",
			Complexity: "O(N) for N policies",
			Parse:      parseNothing(machine.XPolicyList),
			Cluster:    listClusterPolicies,
		},
		{
			Name:       "xpolicy|explain",
			Arity:      -3,
			Flags:      ReadOnly,
			Keys:       keyAt(2, KeyRO),
			Args:       "key [group]",
			Summary:    "Shows which options hold for a stream or group, and where each comes from.",
			Complexity: "O(N) for N policies",
			Parse:      parseXPolicyExplain,
		},
		HelpRow("xpolicy", "stream", "", CatStream),
	}
	for i := range rows {
		rows[i].Since = sinceBroker
		if rows[i].Complexity == "" {
			rows[i].Complexity = "O(1)"
		}
	}
	return rows
}

// optionGrammar returns the options of a scope in the form of a row's Args.
func optionGrammar(scope policy.Scope) string {
	var words []string
	for _, o := range policy.Options(scope) {
		words = append(words, "["+o.String()+" "+o.Row().Value()+"]")
	}
	return strings.Join(words, " ")
}

// option consumes the next argument and its value if it is an option of the scope. It adds both to
// op.Args; from is the index in op.Args where the options begin.
func (c *ArgReader) option(op *machine.Op, scope policy.Scope, from int) (found bool, err error) {
	if c.Left() < 2 {
		return false, nil
	}
	o, known := policy.Find(c.args[c.at])
	if !known || o.Scope()&scope == 0 {
		return false, nil
	}
	for i := from; i < len(op.Args); i += 2 {
		if string(op.Args[i]) == o.String() {
			return true, resp.Error("ERR " + o.String() + " can be given once")
		}
	}
	c.Next()
	text, given := policy.Default, c.Next()
	if o == policy.Backoff {
		given = c.restOfList(given)
	}
	if !strings.EqualFold(string(given), policy.Default) {
		if text, err = o.Parse(given); err != nil {
			return true, err
		}
		noteGrammar(op, o.Differs(text))
		if o.TakesTime() {
			noteMinutes(op, o.String(), given)
		}
	}
	op.Args = append(op.Args, []byte(o.String()), []byte(text))
	return true, nil
}

// mustOption consumes an option of the scope. It returns an error if the next argument is not such
// an option. others lists the caller's own keywords, which the error may suggest for a misspelt
// word.
func (c *ArgReader) mustOption(op *machine.Op, scope policy.Scope, from int, others ...string) error {
	found, err := c.option(op, scope, from)
	if found || err != nil {
		return err
	}
	if err = c.explainBadOption(scope, others...); err != nil {
		return err
	}
	whose := "streams and groups"
	if scope == policy.OfGroups {
		whose = "groups"
	}
	return resp.Error(fmt.Sprintf("ERR '%s' is no option: %s have %s", Shown(c.args[c.at]), whose, strings.Join(optionNames(scope), " ")))
}

func optionNames(scope policy.Scope) (names []string) {
	for _, o := range policy.Options(scope) {
		names = append(names, o.String())
	}
	return names
}

// explainBadOption returns an error that explains why the next argument is not an option of the
// scope: its value is missing, it belongs to the other scope, or it is misspelt. For a misspelt
// word, it suggests an option or one of the keywords in others. It returns nil if the word
// resembles none of them; the caller then answers as Redis does.
func (c *ArgReader) explainBadOption(scope policy.Scope, others ...string) error {
	word := c.args[c.at]
	if o, known := policy.Find(word); known && o.Scope()&scope != 0 {
		return resp.Error("ERR " + o.String() + " needs a value: " + o.Row().Takes())
	}
	if err := c.misplacedOption(); err != nil {
		return err
	}
	if near := settings.Nearest(strings.ToUpper(string(word)), append(others, optionNames(scope)...)); near != "" {
		return didYouMean(word, near)
	}
	return nil
}

// misplacedOption returns an error that says where the next argument belongs, if it is an option of
// streams or groups. MAXLEN is such an option, so a caller must exclude it where Redis uses that
// word too.
func (c *ArgReader) misplacedOption() error {
	o, known := policy.Find(c.args[c.at])
	switch {
	case !known:
		return nil
	case o.Scope() == policy.OfGroups:
		return resp.Error("ERR " + o.String() + " is an option of groups: XGROUP CFGSET key group " + o.String() + " value")
	}
	return resp.Error("ERR " + o.String() + " is an option of streams: XCFGSET key " + o.String() + " value")
}

func didYouMean(word []byte, near string) resp.Error {
	return resp.Error(fmt.Sprintf("ERR '%s' is no option: did you mean %s?", Shown(word), near))
}

// deadLettersOf returns the key of the dead-letter stream that op sets for a group, nil if it sets
// none.
func deadLettersOf(op *machine.Op) []byte {
	if op.Kind != machine.XGroupCreate && op.Kind != machine.XGroupCfgSet {
		return nil
	}
	for i := 0; i < len(op.Args); i += 2 {
		if string(op.Args[i]) == policy.DeadLetters.String() && string(op.Args[i+1]) != policy.Default {
			return []byte(policy.DeadLetterKey(string(op.Args[i+1]), string(op.Key)))
		}
	}
	return nil
}

// checkDeadLetters returns an error if a stream is to be its own dead-letter stream.
func checkDeadLetters(op *machine.Op) error {
	if dlq := deadLettersOf(op); dlq != nil && string(dlq) == string(op.Key) {
		return resp.Error(fmt.Sprintf("ERR DLQ cannot be '%s': that is the stream itself", Shown(dlq)))
	}
	return nil
}

// slotOfDeadLetters returns an error if the dead-letter stream may be in a different shard from its
// stream.
func slotOfDeadLetters(op *machine.Op) error {
	if dlq := deadLettersOf(op); dlq != nil && machine.Slot(dlq) != machine.Slot(op.Key) {
		return resp.Error(
			fmt.Sprintf("ERR DLQ cannot be '%s': that is in another slot than the stream. '{*}:dead' is in the same",
				Shown(dlq)))
	}
	return nil
}

func parseXGroupCfgSet(args [][]byte, op *machine.Op) (int64, error) {
	if o, known := policy.Find(args[3]); known && len(args)%2 == 1 {
		return notBlocking, resp.Error("ERR a group is missing before " + o.String())
	}
	op.Kind, op.Key, op.Group = machine.XGroupCfgSet, args[2], args[3]
	for c := ReadArgs(args, 4); c.More(); {
		if err := c.mustOption(op, policy.OfGroups, 0); err != nil {
			return notBlocking, err
		}
	}
	if len(op.Args) == 0 {
		return notBlocking, errGroupEmpty
	}
	return notBlocking, checkDeadLetters(op)
}

func parseXGroupCfgGet(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key, op.Group = machine.XGroupCfgGet, args[2], args[3]
	return notBlocking, nil
}

func parseXPolicySet(args [][]byte, op *machine.Op) (int64, error) {
	const patterns = 2 // the patterns of keys and groups come first in Args
	op.Kind, op.Key, op.Args = machine.XPolicySet, args[2], append(op.Args, nil, nil)
	if len(op.Key) == 0 {
		return notBlocking, errPolicyName
	}
	scope := policy.OfStreams | policy.OfGroups
	for c := ReadArgs(args, 3); c.More(); {
		var err error
		switch {
		case c.Keyword("MATCH", 1):
			err = setPattern(&op.Args[0], c.Next(), errPolicyMatch)
		case c.Keyword("GROUP", 1):
			err = setPattern(&op.Args[1], c.Next(), errPolicyGroup)
		case c.Keyword("MATCH", 0):
			err = errPolicyMatch
		case c.Keyword("GROUP", 0):
			err = errPolicyGroup
		default:
			err = c.policyOption(op, scope, patterns)
		}
		if err != nil {
			return notBlocking, err
		}
	}
	switch {
	case op.Args[0] == nil:
		return notBlocking, errPolicyMatch
	case len(op.Args) == patterns:
		return notBlocking, errPolicyEmpty
	case ownDeadLetters(string(op.Args[0]), op.Args[patterns:]):
		return notBlocking, errPolicyDeadLetters
	case op.Args[1] == nil:
		return notBlocking, nil
	}
	for i := patterns; i < len(op.Args); i += 2 {
		if o, _ := policy.Find(op.Args[i]); o.Scope() != policy.OfGroups {
			return notBlocking, resp.Error("ERR " + o.String() +
				" is an option of streams, and a policy with GROUP is for groups: give it a policy of its own")
		}
	}
	return notBlocking, nil
}

// policyOption consumes an option of a policy. If a pattern is given without MATCH, the error says
// so.
func (c *ArgReader) policyOption(op *machine.Op, scope policy.Scope, from int) error {
	word := c.args[c.at]
	if resp.Is(op.Key, "MATCH") && op.Args[0] == nil {
		return errPolicyName
	}
	_, known := policy.Find(word)
	if !known && op.Args[0] == nil && len(op.Args) == from && c.explainBadOption(scope, "MATCH", "GROUP") == nil {
		return resp.Error(fmt.Sprintf("ERR MATCH is missing before '%s': XPOLICY SET name MATCH pattern option value", Shown(word)))
	}
	return c.mustOption(op, scope, from, "MATCH", "GROUP")
}

// ownDeadLetters reports whether options would make each stream that matches a pattern the
// dead-letter stream of its own groups.
func ownDeadLetters(match string, options [][]byte) bool {
	for i := 0; i+1 < len(options); i += 2 {
		if string(options[i]) == policy.DeadLetters.String() && policy.DeadLetterKey(string(options[i+1]), match) == match {
			return true
		}
	}
	return false
}

// setPattern stores a pattern, which must not be empty, and may be given only once.
func setPattern(to *[]byte, pattern []byte, missing resp.Error) error {
	switch {
	case *to != nil:
		return errPolicyTwice
	case len(pattern) == 0:
		return missing
	}
	*to = pattern
	return nil
}

func parseXPolicyDel(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key = machine.XPolicyDel, args[2]
	if len(op.Key) == 0 {
		return notBlocking, errPolicyName
	}
	return notBlocking, nil
}

func parseXPolicyExplain(args [][]byte, op *machine.Op) (int64, error) {
	op.Kind, op.Key = machine.XPolicyExplain, args[2]
	switch len(args) {
	case 3:
	case 4:
		op.Group = args[3]
	default:
		return notBlocking, BadSubcommand(args)
	}
	return notBlocking, nil
}
