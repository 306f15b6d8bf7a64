package connect

import (
	"regexp"
	"strconv"
	"strings"
)

var (
	// passwordOption matches the text before the password in the connection strings of other
	// clients: HOST:PORT,password=… and HOST:PORT -a ….
	passwordOption = regexp.MustCompile(`(?i)(^|[,;?]\s*|&|:\d+\s+)(password|passwd|pass|pwd)\s*=\s*|` +
		`:\d+\s+(-a|--pass|--password)[\s=]+`)
	// bareLogin matches USER:PASSWORD@HOST:PORT. Without the port it may be the name of a stream.
	bareLogin = regexp.MustCompile(`^[^:/]*:(.+@)[^@]+:\d+(/\d*)?$`)
)

const hiddenPassword = "xxxxx"

// PasswordAt returns where the password of a connection string begins, or -1. Its end is unknown,
// because it may contain any character.
func PasswordAt(text string) int {
	if at := passwordOption.FindStringIndex(text); at != nil && at[1] < len(text) {
		return at[1]
	}
	return -1
}

// HidePasswords removes the passwords of some inputs from a message, which may quote one of them.
func HidePasswords(message string, inputs []string) string {
	hide := func(before, secret, shown string) {
		quoted := strconv.Quote(before + secret)
		forms := []string{quoted[1 : len(quoted)-1], strings.ReplaceAll(before+secret, "'", `'\''`), before + secret}
		for _, form := range forms {
			message = strings.ReplaceAll(message, form, before+shown)
		}
	}
	for _, input := range inputs {
		if at := PasswordAt(input); at >= 0 {
			before, rest := input[at-3:at], input[at:]
			hide(before, rest, hiddenPassword)
			if end := strings.IndexAny(rest, ", "); end > 0 { // lists of addresses are split there
				hide(before, rest[:end], hiddenPassword)
			}
		}
		_, rest, _ := strings.Cut(input, "://")
		if login := rest[:strings.LastIndexByte(rest, '@')+1]; login != "" {
			hide("/", login, hiddenPassword+"@")
		} else if found := bareLogin.FindStringSubmatch(input); found != nil {
			hide(":", found[1], hiddenPassword+"@")
		}
	}
	return message
}
