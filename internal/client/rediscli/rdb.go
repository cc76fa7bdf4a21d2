package rediscli

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
)

// fetchRDB runs --rdb. It asks for a full copy, as a replica does.
func (s *session) fetchRDB() error {
	header, err := s.requestCopy()
	if err != nil {
		return err
	}

	// The file is opened only now, so a refused login leaves the last backup as it is.
	fmt.Fprintf(s.Stderr, "SYNC sent to master, writing to '%s'\n", s.rdb)
	if s.rdb == "-" {
		err = s.receiveCopy(s.Stdout, header)
	} else {
		err = s.receiveFile(header)
	}
	if err != nil {
		return fmt.Errorf("the RDB file '%s' is not complete: %w", s.rdb, err)
	}
	fmt.Fprintln(s.Stderr, "Transfer finished with success.")
	return nil
}

// requestCopy sends SYNC. It returns the length of the copy, or "EOF:" and the mark at its end.
func (s *session) requestCopy() (header string, err error) {
	for _, option := range [][]string{{"REPLCONF", "capa", "eof"}, {"REPLCONF", "rdb-only", "1"}} {
		if _, err := s.exchange(option...); err != nil { // a server that refuses an option works without it
			return "", err
		}
	}
	_, err = io.WriteString(s.conn, "*1\r\n$4\r\nSYNC\r\n")

	// The server sends empty lines while it prepares the copy.
	for err == nil && header == "" {
		header, err = s.replies.ReadString('\n')
		header = strings.TrimSpace(header)
	}
	if err != nil {
		return "", cliError("Error: " + reason(err))
	}
	if header[0] != '$' {
		return "", cliError("SYNC with master failed: " + header)
	}
	return header[1:], nil
}

// receiveFile writes the copy to the file of --rdb, which may be a pipe such as /dev/stdout.
func (s *session) receiveFile(header string) error {
	f, err := os.OpenFile(s.rdb, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o644) //nolint:gosec // as redis-cli does
	if err != nil {
		return err
	}
	err = s.receiveCopy(f, header)
	if info, _ := f.Stat(); err == nil && info != nil && info.Mode().IsRegular() {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// receiveCopy writes the copy that header announces.
func (s *session) receiveCopy(w io.Writer, header string) error {
	mark, hasMark := strings.CutPrefix(header, "EOF:")
	if !hasMark {
		size, err := strconv.ParseInt(header, 10, 64)
		if err == nil {
			_, err = io.CopyN(w, s.replies, size)
		}
		return err
	}

	// The last bytes of each read wait, because they may be the beginning of the mark.
	in := bufio.NewReaderSize(s.replies, 256<<10)
	for {
		if _, err := in.Peek(len(mark)); err != nil {
			return err
		}
		arrived, _ := in.Peek(in.Buffered())
		if rest, _, ended := bytes.Cut(arrived, []byte(mark)); ended {
			_, err := w.Write(rest)
			return err
		}
		n, err := w.Write(arrived[:len(arrived)-len(mark)+1])
		if err != nil {
			return err
		}
		_, _ = in.Discard(n) // these bytes have arrived
	}
}
