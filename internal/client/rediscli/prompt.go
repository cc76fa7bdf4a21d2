package rediscli

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"unicode/utf8"

	"golang.org/x/term"
)

// longestEditedLine is where package term begins to drop the characters of a line.
const longestEditedLine = 4096

// lineReader returns a function that reads the next line of standard input, with its end. On a
// terminal the line can be edited, and the arrow keys bring back earlier ones.
func (s *session) lineReader() func() (string, error) {
	in, _ := s.Stdin.(*os.File)
	if !s.Interactive || in == nil {
		lines := bufio.NewReader(s.Stdin)
		return func() (string, error) { return lines.ReadString('\n') }
	}

	// The terminal shows the typing also if standard output goes to a file.
	screen := s.Stderr
	if out, isFile := s.Stdout.(*os.File); isFile && term.IsTerminal(int(out.Fd())) {
		screen = out
	}
	editor := term.NewTerminal(struct {
		io.Reader
		io.Writer
	}{in, screen}, "")
	return func() (string, error) { return s.editLine(editor, int(in.Fd())) }
}

// editLine reads one line from the terminal fd. The terminal is raw only meanwhile, so Ctrl-C still
// ends a command that blocks.
func (s *session) editLine(editor *term.Terminal, fd int) (string, error) {
	before, err := term.MakeRaw(fd)
	if err != nil {
		return "", err
	}
	defer term.Restore(fd, before) //nolint:errcheck // it fails only if the terminal is gone
	if width, height, _ := term.GetSize(fd); width > 0 {
		_ = editor.SetSize(width, height) // ReadLine reports a terminal that can't be written
	}

	editor.SetPrompt(s.prompt())
	line, err := editor.ReadLine()
	switch {
	case err != nil:
		fmt.Fprint(s.Stderr, "\r\n")
		return "", err
	case utf8.RuneCountInString(line) >= longestEditedLine:
		fmt.Fprint(s.Stderr, "The line is too long, and was not sent. -x reads a value from standard input.\r\n")
		return "\n", nil
	}
	return line + "\n", nil
}

func (s *session) prompt() string {
	if s.db != 0 {
		return fmt.Sprintf("%s[%d]> ", s.server.Addr, s.db)
	}
	return s.server.Addr + "> "
}
