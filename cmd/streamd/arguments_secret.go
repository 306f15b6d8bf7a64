package main

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/streamd/streamd/server/settings"
)

// secretPart marks text to hide: the argument with the index word, from the byte offset from to its
// end.
type secretPart struct{ word, from int }

// secretParts finds the passwords in a command line: in --requirepass and similar directives, in
// the tools' --password, in URLs, and in the rules of users.
func secretParts(args []string) (parts []secretPart) {
	hides, many := false, false // hides: hide the next word; many: hide all up to the next flag
	for i, word := range args {
		name, isFlag := strings.CutPrefix(word, "--")
		end := strings.IndexAny(name, "= \t")
		switch {
		case hides: // the word is hidden even if it looks like a flag
			parts = append(parts, secretPart{i, 0})
			hides = many
			if many && i+1 < len(args) && strings.HasPrefix(args[i+1], "--") {
				hides, many = false, false
			}
		case strings.Contains(word, "://") && strings.Contains(word, "@") && (!isFlag || end < 0 || !isSecretFlag(name[:end])):
			parts = append(parts, secretPart{i, strings.Index(word, "://") + len("://")})
		case !isFlag:
		case end >= 0:
			if isSecretFlag(name[:end]) {
				parts = append(parts, secretPart{i, len("--") + end + 1})
			}
		default:
			hides, many = isSecretFlag(name), strings.EqualFold(name, "user")
		}
	}
	return parts
}

func isSecretFlag(name string) bool {
	return strings.HasSuffix(name, "password") && name != "hide-password" || settings.IsSecret(name)
}

// Only init is sure to run on the process's first thread. An exec from another thread would lose
// the signal that the parent has ordered for its own death.
func init() {
	if restoreSecrets(os.Args[1:]) {
		return
	}
	if err := hideSecrets(); err != nil {
		_, _ = fmt.Fprintf(os.Stderr, "streamd: ps shows the passwords of this command line (%v): "+
			"put them into a file or the environment\n", err)
	}
}

// secretVariable names the environment variable that carries the argument with the index word.
func secretVariable(word int) string { return "STREAMD_HIDDEN_ARGUMENT_" + strconv.Itoa(word) }

// hideSecrets starts the program again in the same process, with asterisks for the passwords of its
// command line, which ps shows to all users. The passwords move to the environment, which other
// users cannot read. hideSecrets returns only if there is no password, or with an error.
func hideSecrets() error {
	parts := secretParts(os.Args[1:])
	if len(parts) == 0 {
		return nil
	}
	shown, environment := slices.Clone(os.Args), os.Environ()
	for _, part := range parts {
		word := shown[1+part.word]
		shown[1+part.word] = word[:part.from] + strings.Repeat("*", len(word)-part.from)
		environment = append(environment, secretVariable(part.word)+"="+word)
	}
	path, err := programPath()
	if err != nil {
		return err
	}
	return os.NewSyscallError("exec "+path, syscall.Exec(path, shown, environment))
}

// restoreSecrets puts the arguments that hideSecrets has hidden back into args, and reports whether
// there were any.
func restoreSecrets(args []string) (restored bool) {
	for i := range args {
		if word, ok := os.LookupEnv(secretVariable(i)); ok {
			args[i], restored = word, true
			_ = os.Unsetenv(secretVariable(i)) // cannot fail on Unix
		}
	}
	return restored
}

// programPath returns a path of the running program. It prefers the link by which the program was
// called, such as redis-server, because the path gives the process its name.
func programPath() (string, error) {
	path, err := os.Executable()
	if err != nil {
		return "", err
	}
	program, err := os.Stat(path)
	if err != nil {
		return "", err
	}
	if link, err := exec.LookPath(os.Args[0]); err == nil {
		if target, err := os.Stat(link); err == nil && os.SameFile(target, program) {
			return link, nil
		}
	}
	return path, nil
}
