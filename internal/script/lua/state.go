package lua

import (
	"sync"
	"sync/atomic"
)

// Options are the settings of a State.
type Options struct {
	// Memory limits what scripts hold, in bytes; 0 means no limit. The error is "not enough memory".
	Memory int
}

// State runs scripts. It holds what they share: the metatables of strings and the like, the count
// of memory, and the stack. Only one goroutine may use a State at a time, except for Interrupt.
type State struct {
	opts    Options
	metas   [kindCount]*Table
	main    *thread
	current *thread
	lastID  uint32
	random  Random

	raised   Error // the newest error
	goCalls  int   // running calls that need Go's stack
	catchers int   // functions that wait for errors

	joined []byte // the newest result of join

	memory
	recycled recycled

	signal atomic.Uint32 // 1 if hook waits to be called
	mu     sync.Mutex
	hook   func() error
}

// New returns a State without any library.
func New(opts Options) *State {
	s := &State{opts: opts, random: firstRandom}
	s.memory.init(opts.Memory)
	s.main = s.newThread(firstSegment)
	s.main.status = running
	s.main.globals = s.NewTable(0, 0)
	s.current = s.main
	return s
}

// Bind returns the chunk's main function, with env as its table of globals.
func (s *State) Bind(c *Chunk, env *Table) Value { return s.bind(c.main, env) }

func (s *State) bind(p *proto, env *Table) Value {
	s.alloc(functionSize)
	s.lastID++
	return functionValue(&Function{code: p, env: env, id: s.lastID})
}

// Interrupt makes the running script, or the next one, call f soon: at the next jump backwards or
// call. An error of f ends the script, and no pcall can catch it. Any goroutine may call Interrupt.
func (s *State) Interrupt(f func() error) {
	s.mu.Lock()
	s.hook = f
	s.mu.Unlock()
	s.signal.Store(1)
}

// interrupt calls the function given to Interrupt.
func (t *thread) interrupt(f *Call) {
	s := t.st
	t.frame = f
	s.signal.Store(0)
	s.mu.Lock()
	hook := s.hook
	s.hook = nil
	s.mu.Unlock()
	if hook == nil {
		return
	}
	if err := hook(); err != nil {
		s.raised.Cause = err
		t.notePosition()
		t.unwind(String(err.Error()))
	}
}

// Register puts Go functions into a table.
func (s *State) Register(t *Table, funcs []Reg) {
	for _, f := range funcs {
		t.SetString(f.Name, s.NewFunction(f.Func))
	}
}

// library makes a table of Go functions, of the size that C Lua gives it, and puts it into env.
func (s *State) library(env *Table, name string, funcs []Reg) *Table {
	t := s.NewTable(0, len(funcs))
	s.Register(t, funcs)
	env.SetString(name, t.Value())
	return t
}

// Reg is a Go function with the name that Lua code calls it by.
type Reg struct {
	Name string
	Func Func
}
