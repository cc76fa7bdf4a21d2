package listen

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
)

// Opener begins to serve one address. stop closes that address.
type Opener func(network, addr string) (stop func(), err error)

// Port is one port, and the addresses on which it is open.
type Port struct {
	flag   string // the flag that sets the port, for error messages
	opener Opener
	log    *slog.Logger

	number int64
	open   []listener // in the order of bind
	shown  atomic.Pointer[string]
}

// listener is a port on one address.
type listener struct {
	host string // as in bind, perhaps with a - in front
	stop func() // nil if the address is not open
}

// move opens the port number on hosts, and closes it everywhere else. Number 0 closes the
// port. Addresses that are open already stay open.
func (p *Port) move(hosts []string, number int64) error {
	if number == 0 {
		hosts = nil
	}

	// Keep the addresses that are open already. The rest of the open ones remains in leave.
	leave := slices.Clone(p.open)
	next := make([]listener, 0, len(hosts))
	for _, host := range hosts {
		l := listener{host: host}
		i := slices.IndexFunc(leave, func(is listener) bool { return p.number == number && bare(is.host) == bare(host) })
		if i >= 0 {
			l.stop = leave[i].stop
			leave = slices.Delete(leave, i, i+1)
		}
		next = append(next, l)
	}

	// Open the new addresses. If one is in use, the reason may be an address in leave: close those,
	// and try again.
	err := p.fill(next, number)
	if err != nil && (len(leave) == 0 || !errors.Is(err, syscall.EADDRINUSE)) {
		return err
	}
	for _, l := range leave {
		l.stop()
	}
	if err != nil {
		err = p.fill(next, number)
	}

	// Even after an error, record what is open now: the caller moves the port back from there.
	p.open = slices.DeleteFunc(next, func(l listener) bool { return l.stop == nil })
	p.number = number
	p.show()
	return err
}

// fill opens the addresses of next that are not open. It skips an address that may be missing, with
// a warning. After any other error it closes the addresses that it has opened.
func (p *Port) fill(next []listener, number int64) error {
	var opened []*listener
	for i := range next {
		l := &next[i]
		if l.stop != nil {
			continue
		}
		network, addr := Address(l.host, number)
		stop, err := p.opener(network, addr)
		switch {
		case err == nil:
			l.stop = stop
			opened = append(opened, l)
		case l.host != bare(l.host) && errors.Is(err, syscall.EADDRNOTAVAIL), noFamily(err):
			p.log.Warn("address not bound", "address", addr, "error", err)
		default:
			for _, l := range opened {
				l.stop()
				l.stop = nil
			}
			return Explain(addr, p.flag, err)
		}
	}
	return nil
}

// show publishes the open addresses for INFO.
func (p *Port) show() {
	var b strings.Builder
	for _, l := range p.open {
		b.WriteString(",bind=" + l.host)
	}
	if p.number != 0 {
		fmt.Fprintf(&b, ",port=%d", p.number)
	}
	text := b.String()
	p.shown.Store(&text)
}

// Shown returns the addresses and the number as INFO shows them. ok is false if the port has never
// been open. Any goroutine may call it.
func (p *Port) Shown() (text string, ok bool) {
	if at := p.shown.Load(); at != nil {
		return *at, true
	}
	return "", false
}

// bare returns an address of bind without the - in front, which allows the address to be missing.
func bare(host string) string { return strings.TrimPrefix(host, "-") }

// noFamily reports whether err says that the machine does not support the address's protocol,
// usually IPv6.
func noFamily(err error) bool {
	return slices.ContainsFunc([]error{
		syscall.EAFNOSUPPORT, syscall.EPFNOSUPPORT, syscall.EPROTONOSUPPORT, syscall.ESOCKTNOSUPPORT, syscall.ENOPROTOOPT,
	}, func(is error) bool { return errors.Is(err, is) })
}

// Address returns an address of bind with a port, in the form of package net. * stands for all IPv4
// addresses, ::* for all IPv6 addresses.
func Address(host string, number int64) (network, addr string) {
	host = bare(host)
	network = "tcp4"
	if strings.Contains(host, ":") {
		network = "tcp6"
	}
	if host == "*" || host == "::*" {
		host = ""
	}
	return network, net.JoinHostPort(host, strconv.FormatInt(number, 10))
}

// Explain adds to an error of listening on addr why it happened, and what to do. flag is the flag
// that chooses another port.
func Explain(addr, flag string, err error) error {
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return fmt.Errorf("cannot listen on %s: another process does. Stop it (ss -tanp shows it) "+
			"or choose another port with %s. Above 32767, an outgoing connection may have the port for a minute: %w",
			addr, flag, err)
	case errors.Is(err, syscall.EACCES):
		return fmt.Errorf("cannot listen on %s: not permitted. Ports below 1024 need root or "+
			"CAP_NET_BIND_SERVICE: %w", addr, err)
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return fmt.Errorf("cannot listen on %s: this machine does not have that address; "+
			"correct bind: %w", addr, err)
	}
	return fmt.Errorf("cannot listen on %s: %w", addr, err)
}

// TCP opens a port that never moves, on hosts as the setting bind names them. flag is the flag that
// sets the port. After an error nothing is open.
func TCP(hosts []string, number int, flag string, logger *slog.Logger) ([]net.Listener, error) {
	var listeners []net.Listener
	p := Port{flag: flag, log: logger, opener: func(network, addr string) (func(), error) {
		l, err := net.Listen(network, addr)
		if err == nil {
			listeners = append(listeners, l)
		}
		return func() { _ = l.Close() }, err
	}}
	if err := p.move(hosts, int64(number)); err != nil {
		return nil, err
	}
	return listeners, nil
}
