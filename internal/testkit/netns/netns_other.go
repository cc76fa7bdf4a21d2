//go:build !linux

package netns

import "fmt"

func makeHost(*Host) error { return fmt.Errorf("%w: this is not Linux", ErrUnavailable) }

func (*Host) enter() error { return ErrUnavailable }

// SetMTU sets the size of the host's largest packet.
func (*Host) SetMTU(uint32) error { return ErrUnavailable }

func onThread(f func() error) error { return f() }
