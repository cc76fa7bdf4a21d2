// Package rediscli is kevy cli: a small client with the flags, the output and the exit codes of
// redis-cli. Health checks and scripts that were written for redis-cli work with it.
package rediscli

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/client/login"
)

// Options are a parsed command line.
type Options struct {
	Help, Version bool // the caller prints these

	host, socket string
	port         uint16
	login        login.Options
	insecure     bool
	timeout      float64 // seconds
	db           int
	resp3        bool
	followMoved  bool

	command       []string
	lastFromStdin bool
	repeat        int
	interval      float64 // seconds
	scan          bool
	pattern       string
	count         int
	pipe          bool
	pipeTimeout   float64 // seconds
	rdb           string

	raw           bool
	failOnError   bool
	noAuthWarning bool

	server        client.Endpoint
	typedPassword bool // the command line has a password, which may be empty
}

// Flags returns the flags, for the help and for completion.
func Flags() *pflag.FlagSet { return new(Options).flags() }

func (o *Options) flags() *pflag.FlagSet {
	fs := pflag.NewFlagSet("cli", pflag.ContinueOnError)
	fs.SortFlags = false
	fs.SetOutput(io.Discard)
	fs.SetInterspersed(false) // the -1 of "LRANGE jobs 0 -1" is no flag

	// The names that kevy's other tools have for these flags work too.
	common := map[string]string{"addr": "url", "login-user": "user", "password": "pass"}
	fs.SetNormalizeFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName {
		return pflag.NormalizedName(cmp.Or(common[name], login.Aliases[name], name))
	})

	fs.StringVarP(&o.host, "host", "h", "127.0.0.1", "the server's `host`")
	fs.Uint16VarP(&o.port, "port", "p", 6379, "the server's `port`")
	fs.StringVarP(&o.socket, "socket", "s", "", "`path` of the server's Unix socket")
	fs.StringP("url", "u", "", "`server` as HOST:PORT or redis://[[USER:]PASSWORD@]HOST[:PORT][/DB]")
	fs.StringVar(&o.login.User, "user", "", "ACL `user` to log in as")
	fs.StringVarP(&o.login.Password, "pass", "a", "",
		"`password`; default: REDISCLI_AUTH, VALKEYCLI_AUTH or KEVY_REQUIREPASS")
	fs.BoolVar(&o.noAuthWarning, "no-auth-warning", false, "don't warn of a password on the command line")
	fs.BoolVar(&o.login.TLS, "tls", false, "connect with TLS")
	fs.StringVar(&o.login.Files.CACert, "cacert", "", "PEM `file` of the server's CA; default: the system's CAs")
	fs.StringVar(&o.login.Files.Cert, "cert", "", "PEM `file` of a client certificate")
	fs.StringVar(&o.login.Files.Key, "key", "", "PEM `file` of the certificate's private key")
	fs.BoolVar(&o.insecure, "insecure", false, "with TLS: don't verify the server's certificate")
	fs.Float64VarP(&o.timeout, "timeout", "t", 0, "give up connecting after so many `seconds`")
	fs.IntVarP(&o.db, "db", "n", 0, "`number` of the database")
	fs.BoolP("resp2", "2", false, "speak RESP2 (the default)")
	fs.BoolVarP(&o.resp3, "resp3", "3", false, "speak RESP3")
	fs.BoolVarP(&o.followMoved, "redirect", "c", false, "in a cluster, follow MOVED and ASK")

	fs.BoolVarP(&o.lastFromStdin, "stdin", "x", false, "read the command's last argument from standard input")
	fs.IntVarP(&o.repeat, "repeat", "r", 1, "run the command so many `times`; -1: for ever")
	fs.Float64VarP(&o.interval, "interval", "i", 0, "wait so many `seconds` after each command")
	fs.BoolVar(&o.scan, "scan", false, "list the keys, with SCAN")
	fs.StringVar(&o.pattern, "pattern", "*", "with --scan: only keys that match this `glob`")
	fs.IntVar(&o.count, "count", 10, "with --scan: the `COUNT` of each SCAN")
	fs.BoolVar(&o.pipe, "pipe", false, "send standard input as it is, and count the replies")
	fs.Float64Var(&o.pipeTimeout, "pipe-timeout", 30, "with --pipe: give up after so many `seconds` of silence; 0: never")
	fs.StringVar(&o.rdb, "rdb", "", "write the server's data to this RDB `file`; -: standard output")

	fs.BoolVar(&o.raw, "raw", false, "print replies without types and quotes (the default, except on a terminal)")
	fs.Bool("no-raw", false, "print replies as on a terminal")
	fs.BoolVarP(&o.failOnError, "fail", "e", false, "exit with 1 if the reply to COMMAND is an error")
	fs.BoolVarP(&o.Version, "version", "v", false, "print the version")
	fs.BoolVar(&o.Help, "help", false, "print this help")
	return fs
}

// Parse parses a command line. toTerminal says that standard output is a terminal.
func Parse(args []string, toTerminal bool) (*Options, error) {
	o := new(Options)
	fs := o.flags()
	o.raw = !toTerminal
	err := fs.ParseAll(args, func(f *pflag.Flag, value string) error {
		// As in redis-cli, the last flag counts: "-u redis://host/1 -n 2" means database 2.
		switch f.Name {
		case "no-raw":
			o.raw = false
		case "pass":
			o.typedPassword = true
		case "url":
			return o.setURL(value)
		}
		return fs.Set(f.Name, value)
	})
	if o.Help || (len(args) == 1 && args[0] == "-h") {
		return &Options{Help: true}, nil
	}
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
		dashes := "--"
		if unknown.GetSpecifiedShortnames() != "" {
			dashes = "-"
		}
		return nil, fmt.Errorf("the flag %s%s is not supported: --help lists the flags, and Redis's own redis-cli "+
			"works with kevy too", dashes, unknown.GetSpecifiedName())
	}
	if err != nil {
		return nil, err
	}

	if fs.Changed("rdb") && o.rdb == "" {
		return nil, errors.New("--rdb is empty")
	}
	o.command = fs.Args()
	return o, o.findServer()
}

// findServer sets o.server from the flags and the environment.
func (o *Options) findServer() (err error) {
	address := net.JoinHostPort(o.host, strconv.Itoa(int(o.port)))
	if o.socket != "" {
		if address, err = filepath.Abs(o.socket); err != nil {
			return err
		}
	}
	if o.server, err = o.login.Endpoint(address); err != nil {
		return err
	}

	if o.typedPassword {
		o.server.Password = o.login.Password
	} else {
		o.server.Password = cmp.Or(os.Getenv("REDISCLI_AUTH"), os.Getenv("VALKEYCLI_AUTH"), o.server.Password)
	}

	if usesTLS := o.server.Dial != nil; usesTLS && o.insecure {
		o.server.Dial = o.dialUnverified
	}
	return nil
}

// setURL sets the options that a URL names, and leaves the others as they are.
func (o *Options) setURL(url string) error {
	if url == "" {
		return nil
	}
	url, err := o.plainURL(url)
	if err != nil {
		return err
	}
	named, err := o.login.OtherEndpoint(url)
	if err != nil {
		return err
	}
	o.login.TLS = o.login.TLS || named.Dial != nil
	at := strings.LastIndex(url, "@")
	if at >= 0 {
		o.login.User, o.login.Password = cmp.Or(named.User, o.login.User), named.Password
		o.typedPassword = true
	}
	if filepath.IsAbs(named.Addr) {
		o.socket = named.Addr
		return nil
	}

	var port string
	o.host, port, err = net.SplitHostPort(named.Addr)
	if err != nil || !strings.Contains(url[at+1:], ":"+port) {
		return err
	}
	number, err := strconv.ParseUint(port, 10, 16)
	o.port = uint16(number)
	return err
}

// plainURL returns the URL as package login reads it, and takes the database from it.
func (o *Options) plainURL(url string) (_ string, err error) {
	if strings.HasSuffix(url, "/0") { // DatabaseIn names only the others
		o.db = 0
	}
	if db := login.DatabaseIn(url); db != "" {
		url = url[:strings.LastIndex(url, "/"+db)]
		o.db, err = strconv.Atoi(db)
	}

	// For redis-cli the "secret" of redis://secret@host is a password, and not a user.
	scheme, rest, _ := strings.Cut(url, "://")
	if credentials, _, ok := strings.Cut(rest, "@"); ok && !strings.Contains(credentials, ":") {
		url = scheme + "://:" + rest
	}
	return url, err
}

// dialUnverified connects with TLS, and accepts any certificate.
func (o *Options) dialUnverified(ctx context.Context, addr string) (net.Conn, error) {
	config, err := o.login.Files.Common()
	if err != nil {
		return nil, err
	}
	config.InsecureSkipVerify = true
	return (&tls.Dialer{Config: config}).DialContext(ctx, "tcp", addr)
}
