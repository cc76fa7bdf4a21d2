package vfs

import (
	"io"
	"io/fs"
)

// ReadOnly returns a view of fsys that refuses every change. Its Lock succeeds and locks nothing.
func ReadOnly(fsys FS) FS { return readOnly{fsys} }

type readOnly struct{ FS }

func refuse(op, name string) error { return &fs.PathError{Op: op, Path: name, Err: fs.ErrPermission} }

func (readOnly) Create(name string) (File, error)        { return nil, refuse("create", name) }
func (readOnly) OpenReadWrite(name string) (File, error) { return nil, refuse("open", name) }
func (readOnly) Rename(name, _ string) error             { return refuse("rename", name) }
func (readOnly) Remove(name string) error                { return refuse("remove", name) }
func (readOnly) RemoveAll(name string) error             { return refuse("remove", name) }
func (readOnly) MkdirAll(name string) error              { return refuse("mkdir", name) }
func (readOnly) SyncDir(string) error                    { return nil }
func (readOnly) Lock(string) (io.Closer, error)          { return nopCloser{}, nil }
